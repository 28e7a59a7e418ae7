//! Someone on call follows `docs/supply-chain/recall.md`, word for word.

use cratekeeper_tests::{
    ClientNetwork, NpmPackage, cratekeeper, npm_tarball_path, pages, small_image,
};

use super::calendar::Calendar;
use super::{Services, recall};

fn steps() -> [String; 5] {
    let page = pages().into_iter().find(|it| it.path == "docs/supply-chain/recall.md");
    let blocks = page.expect("there is a page").blocks.into_iter();
    let commands: Vec<String> = blocks.map(|block| block.commands).collect();
    commands.try_into().expect("five blocks")
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_ten_minutes_work_as_written() {
    let services = Services::start().await;
    let (company, _calendar) = Calendar::start(services.setup(1), services).await;
    let (cluster, admin) = (&company.cluster, company.cluster.admin());
    let Some(network) = ClientNetwork::new(&cluster.scratch, &["script"]).await else {
        return;
    };
    let (debug, job) = (company.public("debug", "4.4.2"), company.job("gitlab:shop/api"));
    company.download(&job, &debug).await;
    job.image("shop/api").push("1.0", &small_image(1)).await;
    let library = NpmPackage::new("@acme/ui", "1.0.0");
    job.publish(&library).await.expect_ok("a package");
    let batch = company.job("github:shop/batch").image("shop/batch");
    batch.push("2.1", &small_image(2)).await;

    let office = network.with(&cluster.public_url);
    let on_call = (office.user("on-call").with("CRATEKEEPER_TOKEN", admin.token()))
        .with("CRATEKEEPER_SERVER", &cluster.public_url);
    let follow = async |step: &str| {
        let program = cratekeeper().display().to_string();
        on_call.write("step.sh", step.replace("cratekeeper ", &format!("{program} ")));
        // Only a terminal is asked whether to block.
        let in_terminal = "echo yes | script --quiet --return --command 'sh -e step.sh' /dev/null";
        on_call.ok(in_terminal).await
    };
    let states = async || {
        let answer = recall(&admin, "npm/debug@4.4.2").await;
        let file = job.get(&npm_tarball_path(&debug)).await;
        let image = job.image("shop/api").get("manifests/1.0").await;
        let is_yanked = answer["releases"][1]["yanked"] == true;
        (file.status, image.status, is_yanked)
    };
    let [stop, ask, withdraw, unknown, undo] = steps();
    follow(&stop).await;
    assert_eq!(states().await, (403, 200, false));
    let parts = ["gitlab:shop/api", "image:shop/api 1.0", "Not known"];
    follow(&ask).await.says(&parts);
    follow(&withdraw).await;
    assert_eq!(states().await, (403, 403, true));
    follow(&unknown).await.says(&["image:shop/batch 2.1"]);
    follow(&undo).await;
    assert_eq!(states().await, (200, 200, false));
}
