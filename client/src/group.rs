//! A member of a consumer group, which shares the partitions of its topics with the other members (KIP-848).
