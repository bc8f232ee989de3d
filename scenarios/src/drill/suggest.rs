//! Suggestions for misspelled names.

/// Minimum similarity for a suggestion, 0 to 1.
const MIN_SIMILARITY: f64 = 0.75;

/// Most names in one suggestion.
const MAX_NAMES: usize = 4;

/// The candidate that is most similar to `name`, if one is similar enough.
pub(crate) fn nearest<'a>(
    name: &str,
    candidates: impl IntoIterator<Item = &'a str>,
) -> Option<&'a str> {
    let name = name.to_lowercase();
    (candidates.into_iter())
        .map(|candidate| (similarity(&name, &candidate.to_lowercase()), candidate))
        .filter(|(similarity, _)| *similarity >= MIN_SIMILARITY)
        .reduce(|best, next| if next.0 > best.0 { next } else { best })
        .map(|(_, candidate)| candidate)
}

/// The candidates that are similar to `name` or contain it, the most similar first.
pub(crate) fn similar_names<'a>(
    name: &str,
    candidates: impl IntoIterator<Item = &'a str>,
) -> Vec<&'a str> {
    let name = name.to_lowercase();
    let contains = |candidate: &str| name.len() > 2 && candidate.contains(&name);
    let mut similar: Vec<(f64, &str)> = (candidates.into_iter())
        .map(|candidate| (similarity(&name, candidate), candidate))
        .filter(|(similarity, candidate)| *similarity >= MIN_SIMILARITY || contains(candidate))
        .collect();
    similar.sort_by(|(one, _), (other, _)| other.total_cmp(one));
    let names = similar.into_iter().map(|(_, candidate)| candidate);
    names.take(MAX_NAMES).collect()
}

/// A hint with the most similar candidate, or with all candidates if none is similar and the list
/// is short.
pub(crate) fn did_you_mean<'a>(
    name: &str,
    candidates: impl IntoIterator<Item = &'a str> + Clone,
) -> Option<String> {
    if let Some(candidate) = nearest(name, candidates.clone()) {
        return Some(format!("did you mean `{candidate}`?"));
    }
    let all: Vec<&str> = candidates.into_iter().collect();
    (!all.is_empty() && all.len() <= 24).then(|| format!("known: {}", all.join(", ")))
}

fn similarity(left: &str, right: &str) -> f64 {
    // Take the lower of two measures. Jaro-Winkler alone rates short names with one wrong character
    // (`m4` for `m1`) too high. The edit distance alone rates words with a different ending too
    // high.
    let trimmed = |text: &str| text.replace(['-', '_', ' '], "");
    let (left, right) = (trimmed(left), trimmed(right));
    if left == right {
        return 1.0;
    }
    strsim::jaro_winkler(&left, &right).min(1.0 - 0.5 * edit_share(&left, &right))
}

fn edit_share(left: &str, right: &str) -> f64 {
    let length = left.chars().count().max(right.chars().count()).max(1);
    strsim::damerau_levenshtein(left, right) as f64 / length as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn misspelled_names_are_recognised() {
        let keys = ["masters", "replicas-per-master", "zones", "first-port"];
        assert_eq!(nearest("mastres", keys), Some("masters"));
        assert_eq!(
            nearest("replicas_per_master", keys),
            Some("replicas-per-master")
        );
        assert_eq!(nearest("Zone", keys), Some("zones"));
    }

    #[test]
    fn a_part_of_several_names_suggests_all_of_them() {
        let names = ["tune-lan", "az-loss", "tune-slow-disk"];
        assert_eq!(similar_names("tune", names), ["tune-lan", "tune-slow-disk"]);
        assert_eq!(similar_names("azloss", names), ["az-loss"]);
        assert!(similar_names("e", names).is_empty());
    }

    #[test]
    fn different_names_are_not_suggested() {
        assert_eq!(nearest("colour", ["masters", "zones"]), None);
        assert_eq!(nearest("x", ["masters", "zones"]), None);
    }
}
