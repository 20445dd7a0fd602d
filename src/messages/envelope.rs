//! Envelope: forwards a client's request from a broker to the controller (KIP-590).

message! {
    /// Forwards a client's request from a broker to the active controller, on behalf of the client (KIP-590).
    request EnvelopeRequest, EnvelopeRequestView, EnvelopeRequestEvent:
        key 58, versions 0..=0, flexible 0.., listeners controller {
        /// The client's request: its header and body, without the frame length.
        RequestData       request_data:        bytes, secret(Request);
        /// The client's principal, serialized; by default, a 16-bit version and a DefaultPrincipalData.
        RequestPrincipal  request_principal:   bytes nullable;
        /// The client's IP address, as 4 or 16 raw bytes.
        ClientHostAddress client_host_address: bytes;
    }
}

message! {
    /// The controller's response to a forwarded request.
    response EnvelopeResponse, EnvelopeResponseView, EnvelopeResponseEvent:
        key 58, versions 0..=0, flexible 0.. {
        // The response does not state its API, so it may hold a new delegation token.
        /// The response for the client: its header and body; null if the envelope itself failed.
        ResponseData response_data: bytes nullable = null, secret(Credential);
        /// The error for the envelope itself; errors of the forwarded request are in `response_data`.
        ErrorCode    error_code:    error_code;
    }
}
