//! Makes `free(NULL)` safe before mimalloc is initialized.
//!
//! glibc 2.44 makes that call while the C++ library starts, and mimalloc 3.3 then crashes: <https://github.com/microsoft/mimalloc/issues/1341>.
//! `mi_cfree` checks the pointer first. Rust and C++ have their own functions to free memory, so only C code pays for that.

use std::env;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");

    let is_linux = env::var("CARGO_CFG_TARGET_OS").is_ok_and(|system| system == "linux");
    if is_linux && env::var_os("CARGO_FEATURE_NODE").is_some() {
        println!("cargo::rustc-link-arg-bins=-Wl,--defsym=free=mi_cfree");
    }
}
