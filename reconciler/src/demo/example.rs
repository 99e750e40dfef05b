//! The example repository that the program contains, so that the demo needs no checkout of QONNECT.

use std::path::{Path, PathBuf};

use anyhow::Context as _;

/// The folder of the example in a checkout of QONNECT.
const CHECKOUT: &str = "example-repo";

/// Lists the text of files in `reconciler/example` by path.
macro_rules! files {
    ($($path:literal,)*) => { &[$(($path, include_str!(concat!("../../example/", $path)))),*] };
}

const FILES: &[(&str, &str)] = files![
    "apps/bookinfo/application.yaml",
    "apps/bookinfo/details.yaml",
    "apps/bookinfo/productpage.yaml",
    "apps/bookinfo/ratings.yaml",
    "apps/bookinfo/reviews.yaml",
    "clusters/aws-frankfurt.yaml",
    "clusters/aws-paris.yaml",
    "clusters/azure-milan.yaml",
    "clusters/azure-sweden.yaml",
    "clusters/gcp-finland.yaml",
    "clusters/gcp-warsaw.yaml",
    "clusters/office-lyon.yaml",
    "clusters/plant-linz.yaml",
    "clusters/shop-berlin.yaml",
    "fleet.yaml",
];

/// Returns the example of the checkout that the demo runs in. Elsewhere, writes the built-in one into `folder`.
pub(super) fn find(folder: &Path) -> anyhow::Result<PathBuf> {
    let checkout = PathBuf::from(CHECKOUT);
    if checkout.is_dir() {
        return Ok(checkout);
    }
    let example = folder.join("example");
    for (path, text) in FILES {
        let file = example.join(path);
        let parent = file.parent().expect("a file in a folder has a parent");
        std::fs::create_dir_all(parent)
            .and_then(|()| std::fs::write(&file, text))
            .with_context(|| format!("cannot write {}", file.display()))?;
    }
    Ok(example)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn the_program_contains_all_documents_of_the_example() {
        let example = Path::new(env!("CARGO_MANIFEST_DIR")).join("example");
        let mut documents = BTreeSet::from(["fleet.yaml".to_owned()]);
        for folder in ["apps/bookinfo", "clusters"] {
            for entry in std::fs::read_dir(example.join(folder)).unwrap() {
                documents.insert(format!("{folder}/{}", entry.unwrap().file_name().to_str().unwrap()));
            }
        }
        assert_eq!(FILES.iter().map(|(path, _)| (*path).to_owned()).collect::<BTreeSet<_>>(), documents);
    }
}
