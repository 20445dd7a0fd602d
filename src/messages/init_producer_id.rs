//! InitProducerId: assigns a producer ID and epoch (KIP-98).

use crate::Str;

message! {
    /// Requests a producer ID and epoch (KIP-98). With a transactional ID, this also fences older producers and ends
    /// the transaction that they left open. Version 3 can renew the epoch after an error (KIP-360). Version 6 adds
    /// two-phase commit (KIP-939).
    request InitProducerIdRequest, InitProducerIdRequestView, InitProducerIdRequestEvent:
        key 22, versions 0..=6, flexible 2.., listeners broker {
        /// The transactional ID; null for a producer that is only idempotent.
        TransactionalId      transactional_id:       string nullable, entity(transactionalId);
        /// The transaction timeout in milliseconds, after which the coordinator aborts the transaction.
        TransactionTimeoutMs transaction_timeout_ms: int32;
        /// The current producer ID; -1 if there is none (KIP-360).
        ProducerId           producer_id:            int64 @(3..) = -1, entity(producerId);
        /// The current producer epoch; -1 if there is none (KIP-360).
        ProducerEpoch        producer_epoch:         int16 @(3..) = -1;
        /// Whether to use two-phase commit: an external coordinator decides, and transactions never time out (KIP-939).
        Enable2Pc            enable2_pc:             bool @(6..);
        /// Whether to leave an open transaction for the external coordinator to decide (KIP-939).
        KeepPreparedTxn      keep_prepared_txn:      bool @(6..);
    }
}

message! {
    /// The producer ID and epoch.
    response InitProducerIdResponse, InitProducerIdResponseView, InitProducerIdResponseEvent:
        key 22, versions 0..=6, flexible 2.. {
        /// Throttle time in milliseconds; 0 if no quota was exceeded.
        ThrottleTimeMs          throttle_time_ms:           int32, ignorable;
        /// The error for the whole request.
        ErrorCode               error_code:                 error_code;
        /// The producer ID; -1 on error.
        ProducerId              producer_id:                int64 = -1, entity(producerId);
        /// The producer epoch.
        ProducerEpoch           producer_epoch:             int16;
        /// Producer ID of the transaction left open; -1 if there is none (KIP-939).
        OngoingTxnProducerId    ongoing_txn_producer_id:    int64 @(6..) = -1, entity(producerId);
        /// Producer epoch of the transaction left open; -1 if there is none (KIP-939).
        OngoingTxnProducerEpoch ongoing_txn_producer_epoch: int16 @(6..) = -1;
    }
}

impl<'a> InitProducerIdRequest<'a> {
    /// Asks for the ID of a producer without transactions.
    ///
    /// The default has an empty transactional ID instead of none, which the broker refuses.
    #[must_use]
    pub fn idempotent() -> Self {
        Self { transactional_id: None, transaction_timeout_ms: i32::MAX, ..Default::default() }
    }

    /// Asks the transaction coordinator for the ID of a producer whose transactions may take 60 seconds.
    #[must_use]
    pub fn transactional(transactional_id: impl Into<Str<'a>>) -> Self {
        Self { transactional_id: Some(transactional_id.into()), transaction_timeout_ms: 60_000, ..Default::default() }
    }
}
