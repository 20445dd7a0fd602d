//! The errors that ShareFetch and ShareAcknowledge have in common.

/// [`api_notes!`](crate::schema::api_notes) with the common errors after the API's own. The last line gives their levels.
macro_rules! share_api_notes {
    ($api:ident history $history:tt errors { $($errors:tt)* }
     acknowledgement errors at $acknowledgement:ident, topic errors at $($topic:ident)+) => {
        $crate::schema::api_notes! {
            $api
            history $history
            errors {
                $($errors)*
                GROUP_AUTHORIZATION_FAILED: Request, since 0,
                    "The principal lacks the Read permission on the group.",
                    "Report the error. A retry fails until the ACLs change.";
                UNSUPPORTED_VERSION: Request, since 0,
                    "Share groups are disabled in the cluster.",
                    "Report the error. An operator has to enable the feature share.version.";
                UNKNOWN_TOPIC_ID: $($topic)+, since 0,
                    "The topic was deleted, or the broker has not learned of it yet.",
                    "Refresh the metadata. Drop the acknowledgements if they have failed.";
                UNKNOWN_TOPIC_OR_PARTITION: $($topic)+, since 0,
                    "The broker does not know the partition. For an acknowledgement, the broker may instead no longer hold the \
                     group's state for the partition, as after a change of leader.",
                    "Refresh the metadata. Drop the acknowledgements if they have failed.";
                TOPIC_AUTHORIZATION_FAILED: $($topic)+, since 0,
                    "The principal lacks the Read permission on the topic.",
                    "Report the error. A retry fails until the ACLs change.";
                COORDINATOR_NOT_AVAILABLE: $($topic)+, since 0,
                    "The broker cannot read or write the group's state at the share coordinator.",
                    "Retry at the same broker after a pause. FindCoordinator does not help.";
                INVALID_RECORD_STATE: $acknowledgement, since 0,
                    "The member does not hold one of the records, usually because the lock has expired, or the group does not \
                     allow renewals. A range below the group's start offset is ignored without an error.",
                    "Do not repeat the request. Except for renewals, none of the partition's acknowledgements took effect. \
                     Send a new request for the records that the member still holds. Otherwise they are delivered again when \
                     their locks expire.";
                INVALID_REQUEST: $acknowledgement, since 0,
                    "The ranges are out of order or reach past the acquired records, their types are wrong in number or value, \
                     or a renewal lacks IsRenewAck.",
                    "Correct the acknowledgements.";
            }
        }
    };
}
pub(super) use share_api_notes;
