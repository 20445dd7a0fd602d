use super::values::ValueGuard;
use super::*;
use crate::config::Config;
use kafka_view::schema::{Entity, Value};

const RESTRICTIONS: [&str; 3] = ["prefix = 'a.'", "read_only = true", "apis = ['Metadata', 'Produce']"];

fn listener(settings: &str) -> Listener {
    let text = format!("[upstream]\nbootstrap = ['127.0.0.1:1']\n[[listener]]\nlisten = '127.0.0.1:9'\n{settings}");
    Config::parse(&text).unwrap().listeners.remove(0)
}

#[test]
fn each_restriction_refuses_its_apis() {
    for (api, allowed) in [
        (ApiKey::SASL_AUTHENTICATE, [true, true, true]),
        (ApiKey::PRODUCE, [true, false, true]),
        (ApiKey::FETCH, [true, true, false]),
        (ApiKey::DESCRIBE_ACLS, [false, true, false]),
        (ApiKey::DESCRIBE_DELEGATION_TOKEN, [false; 3]),
    ] {
        assert_eq!(RESTRICTIONS.map(|settings| guard_api(&listener(settings), api).is_ok()), allowed, "{api}");
        assert_eq!(guard_api(&listener(""), api), Ok(Allowed));
    }
}

/// Java's producer is idempotent by default, and fails for good if it gets no producer ID.
#[test]
fn the_examples_for_producers_allow_idempotence() {
    for file in ["docs/gateway/isolation.md", "gateway/example.toml"] {
        let text = std::fs::read_to_string(test_support::project(file)).unwrap();
        let lists: Vec<_> = text.split("apis = [").skip(1).map(|rest| rest.split(']').next().unwrap()).collect();
        assert!(!lists.is_empty(), "{file}");
        for list in lists.into_iter().filter(|list| list.contains("Produce")) {
            for api in [ApiKey::METADATA, ApiKey::INIT_PRODUCER_ID, ApiKey::PRODUCE] {
                assert_eq!(guard_api(&listener(&format!("apis = [{list}]")), api), Ok(Allowed), "{file}: {api}");
            }
        }
    }
}

#[test]
fn only_the_first_handshake_is_listed_but_not_accepted() {
    for listener in RESTRICTIONS.map(listener) {
        let versions = |&api| offered(&listener, api).into_iter().flatten().map(move |version| (api, version));
        let refused =
            ApiKey::ALL.iter().flat_map(versions).filter(|&(api, version)| !is_offered(&listener, api, version));
        assert_eq!(Vec::from_iter(refused), [(ApiKey::SASL_HANDSHAKE, 0)]);
    }
}

#[test]
fn tenants_and_readers_are_no_followers() {
    let allows = |id| {
        RESTRICTIONS.map(|settings| {
            ValueGuard::new(&listener(settings), ApiKey::FETCH).guard(Entity::BrokerId, Value::Int(id)).is_ok()
        })
    };
    assert_eq!([allows(-1), allows(2)], [[true; 3], [false, false, true]]);
}
