//! Runs the records of a group as concurrent tokio tasks.
//!
//! `group` and `share` each have the loop of one consumer's `serve`. Both loops keep their tasks in `RunningJobs`, and drive the
//! consumer until a job ends or the application asks to stop.

mod group;
mod running;
mod share;
