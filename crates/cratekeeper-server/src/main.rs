//! The program `cratekeeper`: the commands of `cratekeeper-client`, and with the feature `node` also those of `cratekeeper-node`.

/// mimalloc is faster than glibc's allocator here, most of all for rebuilds. RocksDB uses it, too.
#[cfg(feature = "node")]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() {
    // In milliseconds. By default, freed memory stays for four seconds, and counts against the limit of a container.
    #[cfg(feature = "node")]
    mimalloc::option_set(mimalloc::sys::mi_option_purge_delay, 25);

    #[cfg(feature = "node")]
    let node = Some(cratekeeper::NODE);
    #[cfg(not(feature = "node"))]
    let node = None;
    cratekeeper_client::main(node)
}
