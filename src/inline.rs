//! Chooses between speed and flash for single functions.

/// Inlines a function on hosts, and never on microcontrollers, where flash is scarce.
///
/// On hosts, reading and writing are fastest when a whole message is one piece of code with the position in a register.
macro_rules! inline_on_hosts {
    ($($function:tt)*) => {
        #[cfg_attr(not(kafka_view_small), inline)]
        #[cfg_attr(kafka_view_small, inline(never))]
        $($function)*
    };
}
