//! The gateway's integration tests. They form one program, so that they compile once and their waits overlap.

mod guards;
mod isolation;
mod relay;
mod released;
mod support;
