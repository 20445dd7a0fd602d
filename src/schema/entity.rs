//! What the value of a field identifies.

use core::fmt;

macro_rules! entities {
    ($( $(#[doc = $about:literal])* $entity:ident $declared:ident; )*) => {
        /// What the value of a field identifies: a topic, a group, an address.
        ///
        /// [`Rewriter`](crate::rewrite::Rewriter) and [`Select`](super::Select) find fields by it, in any message.
        ///
        /// Kafka's schemas mark most fields with a topic name, group ID, transactional ID, producer ID or broker ID. This crate
        /// adds the marks that are missing, and the other entities.
        ///
        /// Some values of such a field identify nothing: a broker ID of -1, an empty topic name, or `*` in an ACL. The field's docs list
        /// them.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        #[cfg_attr(feature = "defmt", derive(defmt::Format))]
        #[repr(u8)]
        #[non_exhaustive]
        pub enum Entity {
            $( $(#[doc = $about])* $entity, )*
        }

        /// The names of the entities in a declaration.
        #[allow(non_upper_case_globals, dead_code, reason = "Kafka's spelling; a type implies some of them")]
        impl Entity {
            $( pub(crate) const $declared: Self = Entity::$entity; )*
            const ALL: &'static [Self] = &[$( Entity::$entity, )*];

            /// The name in a declaration. For Kafka's entities, it is Kafka's.
            pub(super) const fn name(self) -> &'static str {
                match self {
                    $( Entity::$entity => stringify!($declared), )*
                }
            }
        }
    };
}

// Each entity with its name in a declaration. The first five are Kafka's.
entities! {
    /// The name of a topic.
    ///
    /// Newer versions of many APIs identify topics by ID, which a rule on names would miss. So unless you also select
    /// [`TopicId`](Self::TopicId) or [`UncheckedTopicId`](Self::UncheckedTopicId), a topic with an ID and no name is the error
    /// [`UnselectedTopicId`](crate::DecodeErrorKind::UnselectedTopicId). In a request, a name beside an ID does not count,
    /// because the broker goes by the ID.
    TopicName topicName;
    /// The ID of a group of any kind: consumer, share, streams.
    GroupId groupId;
    /// A transactional ID.
    TransactionalId transactionalId;
    /// A producer ID.
    ProducerId producerId;
    /// The ID of a broker or controller.
    BrokerId brokerId;

    /// The ID of a topic.
    TopicId topicId;
    /// The ID of a cluster.
    ClusterId clusterId;
    /// An error code.
    ErrorCode errorCode;
    /// A text about an error. It may contain names of other entities.
    ErrorMessage errorMessage;
    /// The host of a broker or controller.
    Host host;
    /// The port of a broker or controller.
    Port port;
    /// A regular expression for topic names, which the broker evaluates.
    TopicPattern topicPattern;
    /// A regular expression for transactional IDs, which the broker evaluates.
    TransactionalIdPattern transactionalIdPattern;

    /// The resource of an ACL. It comes as a [`TopicName`](Self::TopicName), [`GroupId`](Self::GroupId) or
    /// [`TransactionalId`](Self::TransactionalId) if the type beside it says so. The name may be a prefix.
    AclResource aclResource;
    /// The type of an ACL's resource.
    AclResourceType aclResourceType;
    /// A resource with a configuration. It comes as a [`TopicName`](Self::TopicName), [`GroupId`](Self::GroupId) or
    /// [`BrokerId`](Self::BrokerId), here as text, if the type beside it says so.
    ConfigResource configResource;
    /// The type of a resource with a configuration.
    ConfigResourceType configResourceType;
    /// The key that a coordinator is looked up by. In a request it comes as a [`GroupId`](Self::GroupId) or
    /// [`TransactionalId`](Self::TransactionalId) if the type beside it says so. Responses repeat keys without a type. The key of a
    /// share partition is `group:topic-id:partition`.
    CoordinatorKey coordinatorKey;
    /// The type of a coordinator.
    CoordinatorType coordinatorType;

    /// A `ConsumerProtocolSubscription` inside bytes, which has topic names.
    ConsumerSubscription consumerSubscription;
    /// A `ConsumerProtocolAssignment` inside bytes, which has topic names.
    ConsumerAssignment consumerAssignment;

    /// The record batches of a partition, in a Produce request or a Fetch or ShareFetch response.
    Records records;

    /// A string that has no other entity in this release. To select all strings, use [`STRINGS`](Self::STRINGS).
    ///
    /// [`schema::Field::entity`](super::Field::entity) returns `None` for such a field.
    OtherString otherString;
    /// Any bool. [`schema::Field::entity`](super::Field::entity) returns `None` for such a field.
    Bool bool;

    /// Lets topic IDs pass unseen in a selection with [`TopicName`](Self::TopicName). No field has this entity.
    ///
    /// Select it only to rename or observe topics. A client can then reach any topic by its ID, whatever your rule on names says.
    /// Unlike [`TopicId`](Self::TopicId), it does not make a [`ChunkedRewrite`](crate::rewrite::ChunkedRewrite) wait for the IDs.
    UncheckedTopicId uncheckedTopicId;
}

impl Entity {
    /// The names that clients choose: topics, groups, transactional IDs, and the coordinator keys that repeat them in responses.
    ///
    /// To restrict access by these names, also select [`TopicId`](Self::TopicId), and check the IDs.
    pub const NAMES: &'static [Entity] =
        &[Entity::TopicName, Entity::GroupId, Entity::TransactionalId, Entity::CoordinatorKey];

    /// The selection for renaming, such as giving each tenant a prefix: [`NAMES`](Self::NAMES), and
    /// [`UncheckedTopicId`](Self::UncheckedTopicId), because IDs need no renaming. Patterns and ACLs for all resources need more than
    /// a prefix.
    pub const RENAMING: &'static [Entity] = &[
        Entity::TopicName,
        Entity::GroupId,
        Entity::TransactionalId,
        Entity::CoordinatorKey,
        Entity::UncheckedTopicId,
    ];

    /// The two fields of a broker's address, which [`Field::address`](crate::rewrite::Field::address) pairs.
    pub const ADDRESSES: &'static [Entity] = &[Entity::Host, Entity::Port];

    /// Selects every string of a message. Broker IDs are included, because the name of a broker's configuration is one.
    ///
    /// It has topic names, so also select [`TopicId`](Self::TopicId) or [`UncheckedTopicId`](Self::UncheckedTopicId).
    #[rustfmt::skip]
    pub const STRINGS: &'static [Entity] = &[
        Entity::TopicName, Entity::GroupId, Entity::TransactionalId, Entity::BrokerId, Entity::ClusterId,
        Entity::ErrorMessage, Entity::Host, Entity::TopicPattern, Entity::TransactionalIdPattern,
        Entity::AclResource, Entity::ConfigResource, Entity::CoordinatorKey, Entity::OtherString,
    ];

    const fn bit(self) -> u32 {
        const { assert!(Entity::ALL.len() <= u32::BITS as usize, "`Entities` needs more bits") };
        1u32.wrapping_shl(self as u32)
    }

    /// The entity with this number.
    pub(super) fn from_number(number: u8) -> Option<Entity> {
        Self::ALL.get(usize::from(number)).copied()
    }

    /// The field that decides what this entity is, if there is one.
    pub(super) fn type_entity(self) -> Option<Entity> {
        match self {
            Entity::AclResource => Some(Entity::AclResourceType),
            Entity::ConfigResource => Some(Entity::ConfigResourceType),
            Entity::CoordinatorKey => Some(Entity::CoordinatorType),
            _ => None,
        }
    }

    /// What this entity is if the field that decides it has this value.
    pub(super) fn of_type(self, value: i64) -> Entity {
        match (self, value) {
            (Entity::AclResource | Entity::ConfigResource, 2) => Entity::TopicName,
            (Entity::AclResource, 3) | (Entity::ConfigResource, 32) | (Entity::CoordinatorKey, 0) => Entity::GroupId,
            (Entity::AclResource, 5) | (Entity::CoordinatorKey, 1) => Entity::TransactionalId,
            (Entity::ConfigResource, 4 | 8) => Entity::BrokerId,
            (other, _) => other,
        }
    }

    /// Whether this is part of a broker's address.
    pub(crate) fn is_address(self) -> bool {
        matches!(self, Entity::Host | Entity::Port)
    }

    /// Whether a field with this one decides what another field of its struct identifies. All of them are an int8.
    pub(super) fn is_type(self) -> bool {
        matches!(self, Entity::AclResourceType | Entity::ConfigResourceType | Entity::CoordinatorType)
    }
}

/// A set of entities.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Entities(u32);

impl Entities {
    pub(crate) fn of(entities: &[Entity]) -> Self {
        Entities(entities.iter().fold(0, |bits, entity| bits | entity.bit()))
    }

    pub(crate) fn contains(self, entity: Entity) -> bool {
        self.0 & entity.bit() != 0
    }

    pub(crate) fn without(self, others: &[Entity]) -> Self {
        Entities(self.0 & !Entities::of(others).0)
    }

    /// Adds `TopicId` if these entities are a rule on topic names, so that the selector can refuse topics that the rule would miss.
    pub(crate) fn with_refused(self) -> Self {
        if self.contains(Entity::UncheckedTopicId) {
            return self;
        }
        self.implying(Entity::TopicName, Entity::TopicId.bit())
    }

    /// These entities, and the names whose [type](Entity::of_type) may make them one of these.
    pub(super) fn with_typed_names(self) -> Self {
        use Entity::{AclResource, BrokerId, ConfigResource, CoordinatorKey, GroupId, TopicName, TransactionalId};
        self.implying(TopicName, AclResource.bit() | ConfigResource.bit())
            .implying(GroupId, AclResource.bit() | ConfigResource.bit() | CoordinatorKey.bit())
            .implying(TransactionalId, AclResource.bit() | CoordinatorKey.bit())
            .implying(BrokerId, ConfigResource.bit())
    }

    /// These entities, and those that may turn out to be one of them or contain one.
    pub(crate) fn candidates(self) -> Self {
        let embedded = Entity::ConsumerSubscription.bit() | Entity::ConsumerAssignment.bit();
        self.with_typed_names().implying(Entity::TopicName, embedded)
    }

    /// Adds the bits of other entities if the set contains `entity`.
    fn implying(self, entity: Entity, others: u32) -> Self {
        if self.contains(entity) { Entities(self.0 | others) } else { self }
    }

    fn iter(self) -> impl Iterator<Item = Entity> {
        Entity::ALL.iter().copied().filter(move |&entity| self.contains(entity))
    }
}

impl fmt::Debug for Entities {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.iter()).finish()
    }
}

#[cfg(feature = "defmt")]
impl defmt::Format for Entities {
    fn format(&self, f: defmt::Formatter<'_>) {
        self.iter().for_each(|entity| defmt::write!(f, "{} ", entity));
    }
}
