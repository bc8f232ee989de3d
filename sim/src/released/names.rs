//! Released enums without fields. Each names those cases of an open list that release 0.5 had.

/// Defines the view, and the conversions in both directions. The open list says everything else about a case.
macro_rules! view {
    ($(#[$attribute:meta])* pub enum $view:ident of $open:ident { $($case:ident,)* }) => {
        $(#[$attribute])*
        #[derive(Clone, Copy, PartialEq, Eq, Debug, serde::Serialize, serde::Deserialize)]
        #[serde(rename_all = "kebab-case")]
        pub enum $view {
            $(#[doc = concat!("See [`", stringify!($open), "::", stringify!($case), "`].")] $case,)*
        }

        impl $view {
            const CASES: [Self; [$(stringify!($case)),*].len()] = [$(Self::$case),*];

            /// The same case in the list that also has those of later releases.
            #[must_use]
            pub const fn open(self) -> $open {
                match self {
                    $(Self::$case => $open::$case,)*
                }
            }
        }

        impl $open {
            /// `None` if it is newer than release 0.5.
            #[must_use]
            #[allow(unreachable_patterns, reason = "the list may have no later case")]
            #[allow(clippy::wildcard_enum_match_arm, reason = "the view never grows")]
            pub const fn released(self) -> Option<$view> {
                match self {
                    $(Self::$case => Some($view::$case),)*
                    _ => None,
                }
            }
        }

        impl From<$view> for $open {
            fn from(case: $view) -> Self {
                case.open()
            }
        }
    };
}
pub(super) use view;
