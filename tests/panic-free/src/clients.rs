//! What clients use: share consumers, committed offsets, coordinators and constructors of requests.

pub fn run() {}
