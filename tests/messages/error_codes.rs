//! Compares the actions for error codes with the Java client of Kafka 4.4.0.

use kafka_view::ErrorAction::{
    AbortTransaction, Continue, FindCoordinator, GiveUp, RefreshMetadata, Retry, SplitBatch,
};
use kafka_view::{ApiKey, ErrorAction, ErrorCode};

/// Actions with their codes. The first match counts.
type Rules = &'static [(ErrorAction, &'static [i16])];

/// The codes with an `InvalidMetadataException`, and those with another `RetriableException`.
const STALE_METADATA: &[i16] = &[3, 5, 6, 9, 13, 56, 72, 74, 80, 83, 84, 100, 103];
const RETRIABLE: &[i16] = &[2, 7, 14, 15, 16, 19, 20, 41, 51, 70, 71, 75, 78, 88, 89, 106, 122, 123, 133];

fn lookup(rules: Rules, code: ErrorCode) -> Option<ErrorAction> {
    rules.iter().find(|(_, codes)| codes.contains(&code.0)).map(|(action, _)| *action)
}

#[test]
fn a_fenced_producer_gets_no_new_id() {
    for code in [ErrorCode::INVALID_PRODUCER_EPOCH, ErrorCode::INVALID_PRODUCER_ID_MAPPING, ErrorCode::PRODUCER_FENCED]
    {
        assert_eq!(code.action(), GiveUp, "{code}");
    }
}

/// The rules were recorded by passing every code to `TransactionManager`. `Sender` handles 10 and 46 before it does that.
#[test]
fn every_code_in_a_transaction() {
    const COMMON: Rules =
        &[(Continue, &[0]), (FindCoordinator, &[15, 16]), (Retry, RETRIABLE), (Retry, STALE_METADATA)];
    let apis: [(ApiKey, Rules, ErrorAction); 7] = [
        (
            ApiKey::PRODUCE,
            &[
                (Continue, &[46]),
                (SplitBatch, &[10]),
                (GiveUp, &[31, 35, 49, 53, 90]),
                (Retry, RETRIABLE),
                (RefreshMetadata, STALE_METADATA),
            ],
            AbortTransaction,
        ),
        (ApiKey::FIND_COORDINATOR, &[(Retry, RETRIABLE), (AbortTransaction, &[30, 120])], GiveUp),
        // 31 and 53 are abortable too, but `Sender` then reports them and resets the producer. There is nothing to abort.
        (ApiKey::INIT_PRODUCER_ID, &[(AbortTransaction, &[120])], GiveUp),
        (ApiKey::ADD_PARTITIONS_TO_TXN, &[(GiveUp, &[47, 48, 49, 53, 90])], AbortTransaction),
        (ApiKey::ADD_OFFSETS_TO_TXN, &[(AbortTransaction, &[30, 59, 120])], GiveUp),
        (
            ApiKey::TXN_OFFSET_COMMIT,
            &[(FindCoordinator, &[7]), (AbortTransaction, &[22, 25, 30, 69, 82, 113, 120])],
            GiveUp,
        ),
        (ApiKey::END_TXN, &[(AbortTransaction, &[59, 120])], GiveUp),
    ];
    for (api, rules, otherwise) in apis {
        for &code in ErrorCode::ALL.iter().chain(&[ErrorCode(999)]) {
            let expected = lookup(rules, code).or(lookup(COMMON, code)).unwrap_or(otherwise);
            assert_eq!(code.action_in_transaction(api), expected, "{api}: {code}");
        }
    }
}

#[test]
fn every_code_outside_of_a_transaction() {
    let apis: [(ApiKey, Rules); 12] = [
        // `Sender` and `TransactionManager`.
        (ApiKey::PRODUCE, &[(Retry, &[15, 16])]),
        (ApiKey::INIT_PRODUCER_ID, &[(Retry, &[15, 16])]),
        // `AbstractCoordinator`.
        (ApiKey::FIND_COORDINATOR, &[(Retry, &[15, 16])]),
        (ApiKey::HEARTBEAT, &[]),
        // `FetchCollector`, `ShareFetchCollector` and `OffsetFetcherUtils`.
        (ApiKey::FETCH, &[(Retry, &[-1]), (GiveUp, &[2]), (RefreshMetadata, &[78])]),
        // Our own rules: -1 and 89 of ShareFetch, where a retry loses records, and 2 of ListOffsets, as for Fetch.
        (ApiKey::SHARE_FETCH, &[(Retry, &[15]), (GiveUp, &[2, 35, 89]), (RefreshMetadata, &[-1, 78])]),
        (ApiKey::LIST_OFFSETS, &[(Retry, &[-1]), (GiveUp, &[2])]),
        // `CommitRequestManager`.
        (ApiKey::OFFSET_COMMIT, &[(FindCoordinator, &[7]), (Retry, &[3, 100])]),
        (ApiKey::OFFSET_FETCH, &[(Retry, &[3, 100])]),
        // `ShareConsumeRequestManager`.
        (ApiKey::SHARE_ACKNOWLEDGE, &[(Retry, &[15]), (GiveUp, &[3, 6, 35, 74, 100])]),
        // `ConsumerHeartbeatRequestManager` and `ShareHeartbeatRequestManager`. The rules for -1 and 2 are our own.
        (ApiKey::CONSUMER_GROUP_HEARTBEAT, &[(Retry, &[-1]), (GiveUp, &[35])]),
        (ApiKey::SHARE_GROUP_HEARTBEAT, &[(Retry, &[-1]), (GiveUp, &[2, 35])]),
    ];
    for (api, rules) in apis {
        for &code in ErrorCode::ALL {
            assert_eq!(code.action_for(api), lookup(rules, code).unwrap_or(code.action()), "{api}: {code}");
        }
    }
}
