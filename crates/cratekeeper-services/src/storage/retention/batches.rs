//! Splits the changes of one package into commands.

use cratekeeper_domain::DueRelease;
use cratekeeper_domain::limits::{RELEASE_TAGS_PER_COMMAND_MAX, RELEASES_PER_COMMAND_MAX};
use cratekeeper_formats::retention::{ReleaseFacts, RetentionOutcome, Unit};

/// The releases of one command, each with the space that it frees.
pub(super) type Batch = Vec<(DueRelease, u64)>;

/// Packs whole units into commands, in order, and up to `allowance` releases. Also returns whether some are left out.
pub(super) fn batches(
    units: &[&Unit],
    freed_bytes: Vec<u64>,
    all: &[ReleaseFacts],
    allowance: usize,
) -> (Vec<Batch>, bool) {
    let mut commands: Vec<Batch> = Vec::new();
    let (mut left, mut tags) = (allowance, 0);
    for (unit, mut bytes) in units.iter().zip(freed_bytes) {
        let RetentionOutcome::Goes { rule, .. } = unit.fate else {
            continue;
        };
        let Some(rest) = left.checked_sub(unit.releases.len()) else {
            return (commands, true);
        };
        left = rest;

        // Only an image with hundreds of parts or signatures needs several commands.
        for part in unit.releases.chunks(RELEASES_PER_COMMAND_MAX) {
            let new_tags: usize = part.iter().map(|at| all[*at].tags.len()).sum();
            let due = part.iter().map(|at| {
                let release = DueRelease { release: all[*at].name.clone(), rule: rule.to_owned() };
                (release, std::mem::take(&mut bytes))
            });
            tags += new_tags;
            match commands.last_mut() {
                Some(last)
                    if last.len() + part.len() <= RELEASES_PER_COMMAND_MAX
                        && tags <= RELEASE_TAGS_PER_COMMAND_MAX =>
                {
                    last.extend(due);
                }
                _ => {
                    commands.push(due.collect());
                    tags = new_tags;
                }
            }
        }
    }
    (commands, false)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the sizes of the commands for units of these sizes.
    fn packed(sizes: &[usize], allowance: usize) -> (Vec<usize>, bool) {
        let unit = |size: &usize| Unit {
            releases: vec![0; *size],
            used_on: 0,
            fate: RetentionOutcome::Goes { day: 0, rule: "a" },
        };
        let units: Vec<Unit> = sizes.iter().map(unit).collect();
        let (commands, is_cut) = batches(
            &Vec::from_iter(&units),
            vec![0; sizes.len()],
            &[ReleaseFacts::default()],
            allowance,
        );
        (commands.iter().map(Vec::len).collect(), is_cut)
    }

    #[test]
    fn an_image_goes_with_its_parts_or_not_at_all() {
        assert_eq!(packed(&[300, 200, 1], 501), (vec![500, 1], false));
        assert_eq!(packed(&[300, 201], 501), (vec![300, 201], false));
        assert_eq!(packed(&[3, 3, 1], 5), (vec![3], true));
        assert_eq!(packed(&[501], 501), (vec![500, 1], false));
    }
}
