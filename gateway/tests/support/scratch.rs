//! Files for the gateway to read.

use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};

/// A folder that is removed at the end of a test.
pub struct Scratch(PathBuf);

impl Scratch {
    pub fn new() -> Self {
        static NEXT: AtomicU32 = AtomicU32::new(0);
        let number = NEXT.fetch_add(1, Ordering::Relaxed);
        let path = format!("{}/gateway-{}-{number}", env!("CARGO_TARGET_TMPDIR"), std::process::id());
        fs::create_dir_all(&path).unwrap();
        Scratch(path.into())
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.0.join(name)
    }

    pub fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        fs::write(self.path(name), content).unwrap();
    }

    /// Runs a shell script in the folder, with the command `gateway` and a `$PASSWORD`. Returns stdout and stderr, or
    /// stderr if it fails.
    pub fn try_sh(&self, script: &str) -> Result<(String, String), String> {
        let output = Command::new("sh")
            .args(["-ec", &format!("gateway() {{ \"$0\" \"$@\"; }}\n{script}")])
            .arg(super::gateway::program())
            .env("PASSWORD", super::PASSWORD)
            .current_dir(&self.0)
            .output()
            .unwrap();
        let [stdout, stderr] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
        if output.status.success() { Ok((stdout, stderr)) } else { Err(stderr) }
    }

    pub fn sh(&self, script: &str) -> (String, String) {
        self.try_sh(script).expect(script)
    }

    /// Runs `--check`. `listener` is added to the settings of the listener.
    pub fn check(&self, listener: &str) -> Result<(String, String), String> {
        self.write("gateway.toml", super::configuration("localhost:19092", 9092, listener));
        self.try_sh("gateway --check --config gateway.toml")
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

/// A text as Notepad and PowerShell save it: with CRLF, in UTF-8 with and without a BOM, and in both kinds of UTF-16 with one.
pub fn as_editors_save(text: &str) -> Vec<Vec<u8>> {
    let text = text.replace('\n', "\r\n");
    let marked = format!("\u{feff}{text}");
    let utf16 = |unit: fn(u16) -> [u8; 2]| marked.encode_utf16().flat_map(unit).collect();
    vec![utf16(u16::to_le_bytes), utf16(u16::to_be_bytes), marked.clone().into(), text.into()]
}
