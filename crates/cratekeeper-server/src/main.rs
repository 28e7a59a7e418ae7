//! The program `cratekeeper`: the commands of `cratekeeper-client`, and with the feature `node` also those of `cratekeeper-node`.

/// mimalloc is faster than glibc's allocator here, most of all for rebuilds. RocksDB uses it, too.
#[cfg(feature = "node")]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() {
    #[cfg(feature = "node")]
    let node = Some(cratekeeper::NODE);
    #[cfg(not(feature = "node"))]
    let node = None;
    cratekeeper_client::main(node)
}
