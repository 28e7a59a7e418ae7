//! Day 0: the company installs three nodes and a read replica behind nginx, with a bucket and all features.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use cratekeeper_store::Store;
use cratekeeper_tests::{
    Balancer, Cli, Client, Cluster, FORMATS, S3Server, Scratch, Setup, Visitor, free_port,
};

use super::access::{Staff, publish_secrets};
use super::builds::Build;
use super::calendar::{Calendar, EVENING_HOUR, MORNING_HOUR};
use super::messages::SECRET;
use super::world::World;
use super::{UPGRADE_ENDS, storage};
use crate::without_quorum::LIMIT_KEY;

pub(super) const BACKUPS: &str = "s3://backups/production";
/// Its place among the nodes.
pub(super) const REPLICA: usize = 3;

pub(super) struct Company {
    /// Is dropped first, because the cluster deletes its directory.
    pub(super) s3: S3Server,
    pub(super) bucket: Store,
    pub(super) cluster: Cluster,
    pub(super) world: World,
    pub(super) staff: Staff,
    pub(super) calendar: Calendar,
    pub(super) today: u8,
    /// By day.
    pub(super) builds: BTreeMap<u8, Build>,
    /// The days whose dependency a rule refuses, each with a text of the refusal.
    pub(super) refusals: BTreeMap<u8, &'static str>,
    old_release: PathBuf,
}

impl Company {
    /// Returns `None` if nginx is not installed.
    pub(super) async fn start(old_release: PathBuf) -> Option<Box<Company>> {
        let (scratch, calendar) = (Scratch::new(), Calendar::from_tomorrow());
        let s3 = S3Server::garage(&scratch).await;
        s3.add_bucket("backups");
        let bucket = Store::s3(s3.options("")).await.expect("a client");
        let world = World::start().await;
        world.release(1, calendar.midnight(0));

        let setup = with_all_features(&world, scratch.path())
            .store(s3.store())
            .binary(&old_release)
            .with_clocks_ahead(calendar.seconds_until(0, MORNING_HOUR));
        let cluster = Box::pin(install(setup, scratch)).await?;
        let staff = Staff::hire(&cluster.admin(), &calendar).await;
        let company = Box::new(Company {
            s3,
            bucket,
            cluster,
            world,
            staff,
            calendar,
            today: 0,
            builds: BTreeMap::new(),
            refusals: BTreeMap::new(),
            old_release,
        });

        publish_secrets(&company.cluster.admin()).await;
        storage::set_up(&company).await;
        company.wait_for_backup_at(EVENING_HOUR).await;
        Some(company)
    }

    /// A command of the administrator, who upgrades the CLI together with the last node.
    pub(super) fn cli(&self, arguments: &str) -> Cli {
        if UPGRADE_ENDS <= self.today {
            self.cluster.cli(arguments)
        } else {
            self.cluster.cli_of(&self.old_release, arguments)
        }
    }

    /// A command with the first node's configuration, which has the settings for the buckets.
    pub(super) fn node_cli(&self, arguments: &str) -> Cli {
        self.cli(arguments).arg("--config").arg(self.cluster.nodes[0].config())
    }

    /// Returns a client with the same token for each node that runs, because nginx would ask only one.
    pub(super) fn at_each_node(&self, person: &Client) -> Vec<Client> {
        self.cluster.admins().iter().map(|admin| admin.with_token(person.token())).collect()
    }

    pub(super) async fn page(&self, person: &Client, path: &str) -> String {
        let visitor = Visitor::new(&self.cluster.public_url).with_token(person.token());
        visitor.get(path).await.expect_ok("a page").text()
    }
}

fn with_all_features(world: &World, directory: &Path) -> Setup {
    Setup::nodes(3)
        .spares(1)
        .set("packages.formats", [&FORMATS[..], &["image"]].concat())
        .set("upstream.crates-io", world.crates.settings())
        .set("upstream.npm", world.npm.settings())
        .set("policy.osv", world.osv.url())
        .set("webhook.ci", world.receiver.signed_settings(directory, &[SECRET]))
        .set("backup.to", BACKUPS)
        .set("backup.every", "30s")
        .set(LIMIT_KEY, 14_400)
        // Garbage collection deletes as early as it can.
        .set("images.restorable_days", 0)
}

async fn install(setup: Setup, scratch: Scratch) -> Option<Cluster> {
    // The nodes need their public URL before nginx starts, so it also listens on this address.
    let address = format!("127.0.0.1:{}", free_port());
    let url = format!("http://{address}");
    let starting = setup.start_in_with(scratch, |cluster| {
        cluster.named_url = Some(url.clone());
        cluster.nodes[REPLICA].set("node.role", "reader");
    });
    let mut cluster = starting.await;
    cluster.nodes[REPLICA].start();
    cluster.wait_members(3, 1).await;

    let replica = cluster.nodes[REPLICA].http;
    let config = Balancer::documented("nginx")
        .replace("keepalive ", &format!("server {replica} max_fails=0; keepalive "))
        .replace("listen ", &format!("listen {address}; listen "));
    let nginx = Balancer::run("nginx", &config, &cluster.scratch, &cluster.nodes).await?;
    cluster.balancer = Some(nginx);
    cluster.public_url = url;
    Some(cluster)
}
