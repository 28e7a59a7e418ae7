//! Generates load: wrk and h2load for reads, our own clients for changes, and readers at a fixed rate to measure latency.

use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use futures::future::try_join_all;

use super::client::Connection;
use super::process::{output, pinned};
use cratekeeper_bench::synthetic::token;

/// All servers must use this cipher of TLS 1.3, so that their rates can be compared.
const CIPHER: &str = "TLS_AES_128_GCM_SHA256";

/// The cores of a server that is measured alone, and of its load.
pub(crate) const SERVER: Option<&str> = Some("0");
pub(crate) const LOAD: Option<&str> = Some("1");
pub(crate) const CONNECTIONS: usize = 32;

/// A request that a reader repeats.
#[derive(Debug, Clone)]
pub(crate) struct RepeatedRequest {
    pub(crate) path: String,
    /// Name and value of each header.
    pub(crate) headers: Vec<(&'static str, String)>,
}

impl RepeatedRequest {
    /// A request with the administrator's token. nginx gets it, too, and ignores it.
    pub(crate) fn with_token(path: &str, headers: &[(&'static str, &str)]) -> RepeatedRequest {
        let others = headers.iter().map(|(name, value)| (*name, (*value).to_owned()));
        let authorization = ("authorization", token().as_str().to_owned());
        RepeatedRequest { path: path.to_owned(), headers: others.chain([authorization]).collect() }
    }
}

/// The result of a wrk run.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Read {
    /// Requests per second.
    pub(crate) rate: f64,
    pub(crate) p99: Duration,
}

/// Sends the requests `asked` in turn over persistent HTTP/1.1 connections, as fast as they are answered. Fails if any answer is an
/// error.
pub(crate) fn wrk(
    address: SocketAddr,
    asked: &[RepeatedRequest],
    connections: usize,
    span: Duration,
    cpus: Option<&str>,
    scratch: &Path,
) -> anyhow::Result<Read> {
    let script = scratch.join("wrk.lua");
    std::fs::write(&script, lua(asked))?;
    let mut command = pinned(Path::new("/usr/bin/wrk"), cpus);
    command
        .args(["-t1", "--latency", "--timeout", "30s"])
        .arg(format!("-c{connections}"))
        .arg(format!("-d{}s", span.as_secs().max(1)))
        .arg("-s")
        .arg(&script)
        .arg(format!("http://{address}/"));
    let text = output(&mut command)?;
    let word_after = |label: &str| {
        let line = text.lines().map(str::trim_start).find_map(|line| line.strip_prefix(label));
        line.and_then(|rest| rest.split_whitespace().next()).map(str::to_owned)
    };
    if let Some(errors) =
        word_after("Non-2xx or 3xx responses:").or_else(|| word_after("Socket errors:"))
    {
        bail!("{errors} of the requests failed: {text}");
    }
    let rate = word_after("Requests/sec:").context("wrk prints a rate")?.parse()?;
    let p99 = wrk_time(&word_after("99%").context("wrk prints percentiles")?)?;
    Ok(Read { rate, p99 })
}

/// Like [`wrk`] on the core [`LOAD`], with the same headers for all paths. Returns the requests per second.
pub(crate) fn read_rate(
    address: SocketAddr,
    paths: &[String],
    headers: &[(&'static str, &str)],
    span: Duration,
    scratch: &Path,
) -> anyhow::Result<f64> {
    let headers = Vec::from_iter(headers.iter().map(|(name, value)| (*name, (*value).to_owned())));
    let request = |path: &String| RepeatedRequest { path: path.clone(), headers: headers.clone() };
    let requests = Vec::from_iter(paths.iter().map(request));
    Ok(wrk(address, &requests, CONNECTIONS, span, LOAD, scratch)?.rate)
}

/// The wrk script. It formats all requests once at the start, so that it uses almost no processor time later.
fn lua(asked: &[RepeatedRequest]) -> String {
    let mut script = "local made = {}\nfunction init()\n".to_owned();
    for one in asked {
        let headers: Vec<String> =
            one.headers.iter().map(|(name, value)| format!("['{name}'] = '{value}'")).collect();
        script.push_str(&format!(
            "made[#made + 1] = wrk.format('GET', '{}', {{ {} }})\n",
            one.path,
            headers.join(", ")
        ));
    }
    script.push_str("end\nlocal at = 0\nfunction request()\nat = at + 1\nif at > #made then at = 1 end\nreturn made[at]\nend\n");
    script
}

fn wrk_time(text: &str) -> anyhow::Result<Duration> {
    let digits = text.trim_end_matches(|c: char| c.is_alphabetic());
    let seconds = match &text[digits.len()..] {
        "us" => 1e-6,
        "ms" => 1e-3,
        "s" => 1.0,
        unit => bail!("wrk speaks of {unit}"),
    };
    Ok(Duration::from_secs_f64(digits.parse::<f64>()? * seconds))
}

/// Sends requests with HTTP/2 over TLS: a few connections with many concurrent requests each. Returns the requests per second.
pub(crate) fn h2load(
    address: SocketAddr,
    paths: &[String],
    authorization: &str,
    span: Duration,
    cpus: Option<&str>,
    scratch: &Path,
) -> anyhow::Result<f64> {
    let list = scratch.join("h2load.txt");
    let urls: Vec<String> = paths.iter().map(|path| format!("https://{address}{path}")).collect();
    std::fs::write(&list, urls.join("\n"))?;
    let mut command: Command = pinned(Path::new("/usr/bin/h2load"), cpus);
    command.args(["-t1", "-c8", "-m32", "--warm-up-time", "300ms"]);
    command.arg(format!("--tls13-ciphers={CIPHER}"));
    command.arg(format!("--header=authorization: {authorization}"));
    command.arg(format!("-D{}", span.as_secs().max(1))).arg("-i").arg(&list);
    let text = output(&mut command)?;
    ensure!(
        text.contains(" 0 failed, 0 errored") && text.contains(" 0 4xx, 0 5xx"),
        "requests failed: {text}"
    );
    ensure!(text.contains(CIPHER), "another cipher was used: {text}");
    let finished = text.lines().find(|line| line.starts_with("finished in"));
    let rate = finished.and_then(|line| line.split(", ").nth(1)?.split_whitespace().next());
    Ok(rate.context("h2load prints a rate")?.parse()?)
}

/// Runs `act` repeatedly for each of the `clients`, each in its own task. Returns the total number of runs per second, measured
/// after a short warm-up.
pub(crate) async fn rate<C, F>(clients: Vec<C>, span: Duration, act: F) -> anyhow::Result<f64>
where
    C: Send + 'static,
    F: AsyncFn(&mut C, u64) -> anyhow::Result<()> + Clone + 'static,
{
    let (done, stop) = (Arc::new(AtomicU64::new(0)), Arc::new(AtomicBool::new(false)));
    let local = tokio::task::LocalSet::new();
    let working: Vec<_> = clients
        .into_iter()
        .map(|mut client| {
            let (done, stop, act) = (done.clone(), stop.clone(), act.clone());
            local.spawn_local(async move {
                let mut nth = 0;
                while !stop.load(Ordering::Relaxed) {
                    act(&mut client, nth).await?;
                    nth += 1;
                    done.fetch_add(1, Ordering::Relaxed);
                }
                anyhow::Ok(())
            })
        })
        .collect();
    local
        .run_until(async move {
            tokio::time::sleep(span / 5).await;
            let (began, before) = (Instant::now(), done.load(Ordering::Relaxed));
            tokio::time::sleep(span).await;
            let counted = done.load(Ordering::Relaxed) - before;
            let seconds = began.elapsed().as_secs_f64();
            stop.store(true, Ordering::Relaxed);
            for ended in try_join_all(working).await? {
                ended?;
            }
            #[expect(clippy::cast_precision_loss, reason = "far below 2^53")]
            Ok(counted as f64 / seconds)
        })
        .await
}

/// Lets each reader send one request per `pause`. Returns how long each answer took.
pub(crate) async fn read_paced(
    connections: Vec<Connection>,
    paths: Arc<Vec<String>>,
    pause: Duration,
    span: Duration,
) -> anyhow::Result<Vec<Duration>> {
    let until = Instant::now() + span;
    let reading = connections.into_iter().enumerate().map(|(reader, mut connection)| {
        let paths = paths.clone();
        tokio::spawn(async move {
            let mut took = Vec::new();
            let mut ticks = tokio::time::interval(pause);
            let mut nth = reader;
            while Instant::now() < until {
                ticks.tick().await;
                let began = Instant::now();
                connection.get(&paths[nth % paths.len()]).await?;
                took.push(began.elapsed());
                nth += 1;
            }
            anyhow::Ok(took)
        })
    });
    let mut all = Vec::new();
    for took in try_join_all(reading).await? {
        all.extend(took?);
    }
    Ok(all)
}

/// A percentile of `durations`, in milliseconds.
pub(crate) fn percentile(mut durations: Vec<Duration>, percent: usize) -> f64 {
    durations.sort_unstable();
    let place = durations.len() * percent / 100;
    let found = durations.get(place.min(durations.len().saturating_sub(1)));
    found.map_or(f64::NAN, |duration| duration.as_secs_f64() * 1e3)
}
