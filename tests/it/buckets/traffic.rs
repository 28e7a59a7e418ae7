//! Small requests cause little traffic with the bucket.

use cratekeeper_tests::{Cluster, FileServer, S3Server, Scratch, mirroring_files, wait_until};
use reqwest::Method;

use super::Dialect;
use crate::plain_files::get;

const FILE_BYTES: usize = 4 << 20;

async fn start(dialect: Dialect) -> (Cluster, S3Server, FileServer) {
    let (upstream, scratch) = (FileServer::start().await, Scratch::new());
    let s3 = S3Server::in_dialect(&scratch, dialect).await;
    let setup = mirroring_files(1, &upstream).store(s3.store()).set("cache.bytes_max", 0);
    (setup.start_in(scratch).await, s3, upstream)
}

async fn change_index(cluster: &Cluster, upstream: &FileServer, content: &[u8]) {
    upstream.write("Packages", content);
    assert!(get(&cluster.admin(), "Packages").await.body == content);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_first_range_reads_the_whole_file() {
    let (cluster, s3, _upstream) = start(&[]).await;
    let (admin, path) = (cluster.admin(), "/files/cli/1.0.0/cli.zip");
    admin.send(Method::PUT, path, Some(vec![7; FILE_BYTES].into())).await;
    let read_end = async || {
        let answer = admin.try_send(Method::GET, path, None, &[("range", "bytes=-100")]).await;
        assert_eq!(answer.unwrap().body[..], [7; 100]);
    };

    read_end().await;
    let before = s3.bytes_read();
    read_end().await;
    let read = s3.bytes_read() - before;
    assert!(read < FILE_BYTES / 4, "{read} bytes");
}

#[tokio::test(flavor = "multi_thread")]
async fn replacing_an_index_downloads_no_copy() {
    let (cluster, s3, upstream) = start(&[]).await;
    for edition in 1..=3 {
        change_index(&cluster, &upstream, &vec![edition; FILE_BYTES]).await;
    }
    assert!(s3.bytes_read() < FILE_BYTES, "{} bytes", s3.bytes_read());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_gives_up_on_a_record_that_it_cannot_replace() {
    let (cluster, _s3, upstream) = start(&["--no-etag-matches"]).await;
    for content in [b"old", b"new"] {
        change_index(&cluster, &upstream, content).await;
    }

    let warning = "cannot read or write the copy of a changing file";
    wait_until("the attempts end", async || cluster.nodes[0].said().contains(warning)).await;
}
