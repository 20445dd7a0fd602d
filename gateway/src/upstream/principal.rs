//! Who a client is for the cluster. Its login passes through, so the gateway only sees what the client says, and whether the cluster agrees.

use kafka_view::messages::header::{RequestHeaderView, RequestPreamble};
use kafka_view::messages::sasl_authenticate::SaslAuthenticateRequestView;
use kafka_view::messages::sasl_handshake::SaslHandshakeRequestView;
use kafka_view::{ApiKey, Decode, DecodeError};
use ring::digest::{Context, SHA256, SHA256_OUTPUT_LEN};

/// A digest of a SASL mechanism and of what identifies a client in it. Clients with equal credentials may share cached answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Credentials([u8; SHA256_OUTPUT_LEN]);

impl Credentials {
    fn new(mechanism: &str, identity: &[u8]) -> Option<Self> {
        let mut digest = Context::new(&SHA256);
        [mechanism.as_bytes(), b"\0", identity].iter().for_each(|part| digest.update(part));
        digest.finish().as_ref().try_into().ok().map(Credentials)
    }
}

/// How far the login of a client has come.
#[derive(Debug, Default, PartialEq, Eq)]
pub enum Principal {
    /// The client has not logged in.
    #[default]
    Anonymous,
    /// It may be anyone.
    Unknown,
    /// It is about to log in with PLAIN.
    BeginsPlain,
    /// It is about to log in with this SCRAM mechanism.
    BeginsScram(&'static str),
    /// It says that it is this user, and has yet to prove it.
    Claims(Credentials),
    /// The cluster has accepted it as this user.
    User(Credentials),
}

impl Principal {
    /// Follows a request on its way upstream. Returns who the client is if the cluster accepts it.
    pub fn request(&mut self, request: RequestPreamble, content: &[u8]) -> Result<Option<Credentials>, DecodeError> {
        let body = || RequestHeaderView::split(content).map(|(_, body)| body);
        match request.api_key {
            ApiKey::SASL_HANDSHAKE => self.handshake(body()?, request.api_version),
            ApiKey::SASL_AUTHENTICATE => return Ok(self.authenticate(body()?, request.api_version)),
            _ => {}
        }
        Ok(None)
    }

    /// Notes the mechanism that a SaslHandshake request chooses.
    fn handshake(&mut self, body: &[u8], version: i16) {
        let mechanism = SaslHandshakeRequestView::decode(body, version).map(|request| request.mechanism);
        *self = match mechanism.ok().and_then(|name| name.to_str().ok()) {
            Some("PLAIN") => Principal::BeginsPlain,
            Some("SCRAM-SHA-256") => Principal::BeginsScram("SCRAM-SHA-256"),
            Some("SCRAM-SHA-512") => Principal::BeginsScram("SCRAM-SHA-512"),
            // The gateway does not know where others have the name of the user.
            _ => Principal::Unknown,
        };
    }

    /// Notes what a SaslAuthenticate request says. Returns who the client is if the cluster accepts it.
    fn authenticate(&mut self, body: &[u8], version: i16) -> Option<Credentials> {
        let before = std::mem::replace(self, Principal::Unknown);
        let token = SaslAuthenticateRequestView::decode(body, version).ok()?.auth_bytes;
        match before {
            // Some clusters give all clients one user name, and tell them apart by the password.
            Principal::BeginsPlain => Credentials::new("PLAIN", token),
            // The cluster has one password for each name and mechanism.
            Principal::BeginsScram(mechanism) => {
                *self = Principal::Claims(Credentials::new(mechanism, scram_user(token)?.as_bytes())?);
                None
            }
            Principal::Claims(user) => Some(user),
            Principal::Anonymous | Principal::Unknown | Principal::User(_) => None,
        }
    }
}

/// The user in the first token of SCRAM. `None` if an extension, such as `tokenauth`, may change who that is.
fn scram_user(token: &[u8]) -> Option<&str> {
    let (user, nonce) = std::str::from_utf8(token).ok()?.strip_prefix("n,,n=")?.split_once(',')?;
    (!nonce.contains(',')).then_some(user)
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka_view::Encode;
    use kafka_view::messages::sasl_authenticate::SaslAuthenticateRequest;
    use kafka_view::messages::sasl_handshake::SaslHandshakeRequest;

    fn body(message: &impl Encode) -> Vec<u8> {
        let mut body = Vec::new();
        message.append_to(1, &mut body).unwrap();
        body
    }

    /// Who the client is if the cluster accepts each of these tokens.
    fn users(mechanism: &str, tokens: &[&str]) -> Vec<Option<Credentials>> {
        let mut principal = Principal::default();
        principal.handshake(&body(&SaslHandshakeRequest { mechanism: mechanism.into(), ..Default::default() }), 1);
        let request =
            |token: &&str| body(&SaslAuthenticateRequest { auth_bytes: token.as_bytes(), ..Default::default() });
        tokens.iter().map(|token| principal.authenticate(&request(token), 1)).collect()
    }

    const PROOF: &str = "c=biws,r=abcdef,p=x";

    #[test]
    fn one_name_can_have_several_credentials() {
        let plain = |token| users("PLAIN", &[token])[0].unwrap();
        let scram = |mechanism, first| users(mechanism, &[first, PROOF])[1].unwrap();
        let all = std::collections::HashSet::from([
            plain("\0alice\0secret"),
            plain("\0alice\0other"),
            plain("bob\0alice\0secret"),
            scram("SCRAM-SHA-256", "n,,n=alice,r=abc"),
            scram("SCRAM-SHA-512", "n,,n=alice,r=abc"),
        ]);
        assert_eq!(all.len(), 5);
        assert!(all.contains(&plain("\0alice\0secret")) && all.contains(&scram("SCRAM-SHA-256", "n,,n=alice,r=xyz")));
    }

    #[test]
    fn the_last_token_decides() {
        assert!(matches!(users("PLAIN", &["\0alice\0secret", "\0bob\0secret"])[..], [Some(_), None]));
        assert!(matches!(users("SCRAM-SHA-256", &["n,,n=alice,r=abc", PROOF, PROOF])[..], [None, Some(_), None]));
        assert_eq!(users("SCRAM-SHA-512", &["n,,n=alice,r=abc,tokenauth=true", PROOF]), [None, None]);
        assert_eq!(users("SCRAM-SHA-512", &["n,,n=alice,r=abc,realm=b", PROOF]), [None, None]);
        assert_eq!(users("OAUTHBEARER", &["\0alice\0secret"]), [None]);
    }
}
