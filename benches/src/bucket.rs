//! Compares real clients at three nodes with a distant bucket, and at nginx with the same files on its disk. Both are behind HAProxy, with TLS.
//! The nodes check a token and rules, and nginx is also their upstream.

mod packages;
mod project;

use super::client::download_all;
use super::distance::away;
use super::garage::{DISTANCE, Garage};
use super::haproxy::Haproxy;
use super::nginx::{Certificate, Nginx};
use super::node::{Nodes, Setup};
use super::process::free_address;
use super::report::{Demand, Row};
use super::{Effort, rules};
use cratekeeper_bench::public_files::PublicFiles;
use packages::{Client, Packages};
use project::Project;

const UPSTREAMS: [&str; 5] = ["crate", "npm", "pypi", "maven", "image"];

pub(crate) async fn measure(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    let directory = tempfile::tempdir()?;
    let scratch = directory.path();
    let (certificate, root) = (Certificate::write(scratch)?, scratch.join("root"));
    let nginx = Nginx::start(scratch, &root, &certificate, None, None).await?;
    let baseline = free_address()?;
    let _before_nginx =
        Haproxy::start(scratch, baseline, &certificate, &[(nginx.http, nginx.http)]).await?;
    let public = PublicFiles { root, url: format!("https://{baseline}") };

    let (garage, balancer) = (Garage::start(scratch, None).await?, free_address()?);
    let setup = Setup {
        nodes: 3,
        // Crates are always served.
        formats: &UPSTREAMS[1..],
        tarballs: Some(garage.tarballs_at(away(garage.s3, DISTANCE).await?)?),
        upstreams: Some(public.upstreams(&UPSTREAMS, &certificate.certificate)),
        settings: Some(Haproxy::settings(balancer)?),
        ..Setup::default()
    };
    let nodes = Nodes::start(&effort.cratekeeper, &scratch.join("nodes"), &setup).await?;
    rules::apply(&effort.cratekeeper, &nodes.nodes[0])?;
    let _before_nodes = Haproxy::start(scratch, balancer, &certificate, &nodes.addresses()).await?;

    let mut rows = Vec::new();
    for client in Client::ALL {
        let packages = Packages::add(effort, client, &public)?;
        let ours = Project::new(&packages, balancer, &certificate)?;
        let theirs = Project::new(&packages, baseline, &certificate)?;
        warm_up(&nodes, &ours, &packages).await?;
        theirs.seconds()?;

        let pairs = effort.rounds * if effort.is_quick { 1 } else { 2 };
        let rounds = Effort::alternate_for(pairs, || ours.seconds(), || theirs.seconds())?;
        let what = format!("{}, three nodes with a bucket", packages.title());
        rows.push(Row::close(&what, "nginx behind HAProxy", &rounds, Demand::AtMost(1.05)));
    }
    Ok(rows)
}

/// Fills the mirror, and lets each node serve each file once, as it has on an ordinary day.
async fn warm_up(nodes: &Nodes, project: &Project, packages: &Packages) -> anyhow::Result<()> {
    project.seconds()?;
    let paths = project.downloaded(packages)?;
    for node in &nodes.nodes {
        node.process()?.idle().await?;
    }
    for node in &nodes.nodes {
        download_all(node.http, &paths).await?;
        node.process()?.idle().await?;
    }
    Ok(())
}
