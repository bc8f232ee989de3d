//! Compiles this crate a second time, as the shared library that `LIBRARY` contains. Cargo cannot yet build a library as
//! a resource of another one.

use std::env;
use std::error::Error;
use std::path::PathBuf;
use std::process::Command;

const FLAGS: &str = "src/lib.rs --crate-name=redrill_shim --crate-type=cdylib --edition=2024 --cfg=preloaded \
    --cap-lints=allow -Copt-level=2 -Clto -Cpanic=abort -Cforce-unwind-tables -Cstrip=debuginfo \
    -Ctarget-feature=-crt-static";

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=src");
    let library = PathBuf::from(env::var("OUT_DIR")?).join("shim.so");
    let target = env::var("TARGET")?;
    // The shim has the numbers of system calls and the layouts of structs of this platform only.
    if !["x86_64-unknown-linux-gnu", "x86_64-unknown-linux-musl"].contains(&target.as_str()) {
        return Ok(std::fs::write(library, [])?);
    }
    let mut rustc = Command::new(env::var("RUSTC")?);
    rustc.args(FLAGS.split_whitespace());
    rustc.args(["--target", &target]).arg("-o").arg(library);
    if let Ok(linker) = env::var("RUSTC_LINKER") {
        rustc.arg(format!("-Clinker={linker}"));
    }
    match rustc.status()?.success() {
        true => Ok(()),
        false => Err("rustc could not build the shim".into()),
    }
}
