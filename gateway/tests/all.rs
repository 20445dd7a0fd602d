//! The gateway's integration tests. They form one program, so that they compile once and their waits overlap.

mod guards;
mod interface;
mod isolation;
mod relay;
mod support;
