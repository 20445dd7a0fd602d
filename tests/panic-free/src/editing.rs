//! Editing the records of a batch.

pub fn run() {}
