//! Suggestions for misspelled names.

/// The name with the smallest edit distance to `name`. `None` if that distance is more than a
/// quarter of the length, or more than 4. Case does not matter, and hyphens are the same as
/// underscores.
pub(super) fn nearest<'a>(name: &str, names: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let plain = |text: &str| text.to_ascii_lowercase().replace('_', "-");
    let wanted = plain(name);
    let most = (wanted.len() / 4).clamp(1, 4);
    names
        .map(|known| (strsim::osa_distance(&wanted, &plain(known)), known))
        .filter(|&(distance, _)| distance <= most)
        .min()
        .map(|(_, known)| known)
}
