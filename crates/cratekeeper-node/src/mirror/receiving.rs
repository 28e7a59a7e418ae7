//! Receives a tarball from an upstream, while clients read it. The caller verifies it afterwards.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use cratekeeper_cluster::Cluster;
use cratekeeper_domain::UpstreamName;
use cratekeeper_upstream::{Fault, Transfer};
use futures::TryStreamExt;

use super::failure::MirrorFailure;
use super::growing_file::GrowingFile;
use super::measures::{Measures, What};
use crate::spool::{Spool, Spooled};

pub(super) struct Receiver {
    name: UpstreamName,
    cluster: Cluster,
    pub(super) spool_dir: PathBuf,
    measures: Arc<Measures>,
}

impl Receiver {
    pub(super) fn new(
        name: &UpstreamName,
        cluster: &Cluster,
        spool_dir: &Path,
        measures: &Arc<Measures>,
    ) -> Receiver {
        Receiver {
            name: name.clone(),
            cluster: cluster.clone(),
            spool_dir: spool_dir.to_owned(),
            measures: Arc::clone(measures),
        }
    }

    /// `what` is a name with a version, and `inspect` gets all bytes in their order.
    pub(super) async fn receive(
        &self,
        what: &str,
        request: impl Future<Output = Result<Transfer, Fault>>,
        file: &GrowingFile,
        inspect: impl FnMut(&[u8]),
    ) -> Result<Arc<Spooled>, MirrorFailure> {
        let mut spool = Spool::new(&self.spool_dir);
        let transfer = async {
            self.transfer(request.await?, file, &mut spool, inspect)
                .await
        };
        let written = self.measures.request(What::Tarball, what, transfer).await;
        let received = match written {
            Ok(Ok(())) => spool.finish().await,
            Ok(Err(error)) => Err(error),
            Err(fault) => return Err(MirrorFailure::of_fault(&fault, what, &self.name)),
        };
        received
            .map(Arc::new)
            .map_err(|error| self.not_written(what, &error))
    }

    /// Fails if the upstream does. The inner result is that of writing the file.
    async fn transfer(
        &self,
        transfer: Transfer,
        file: &GrowingFile,
        spool: &mut Spool,
        mut inspect: impl FnMut(&[u8]),
    ) -> Result<io::Result<()>, Fault> {
        file.restart(transfer.bytes);
        let mut stream = transfer.stream;
        while let Some(chunk) = stream.try_next().await? {
            self.measures.received_bytes.increment(chunk.len() as u64);
            // Many large tarballs at a time must not take the space that the node itself needs.
            if !self.cluster.has_room() {
                return Ok(Err(io::ErrorKind::StorageFull.into()));
            }
            inspect(&chunk);
            if let Err(error) = spool.write_shared(chunk).await {
                return Ok(Err(error));
            }
            file.release(spool);
        }
        Ok(Ok(()))
    }

    pub(super) fn not_written(&self, what: &str, error: &io::Error) -> MirrorFailure {
        tracing::error!(upstream = %self.name, tarball = what, %error, "cannot write the tarball of an upstream to a temporary file");
        MirrorFailure::here(&"this node cannot write to its disk", what, &self.name)
    }
}
