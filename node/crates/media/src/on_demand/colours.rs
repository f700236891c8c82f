//! The colours of a stored video, and the filters that give them to its on-demand renditions.

use std::path::Path;

use horahora_protocol::manifest::Rendition;
use horahora_storage::tables::Failure;
use horahora_system::{process::Invocation, tools::Toolset};

use super::{TIME_LIMIT, failure};
use crate::{CONTAINERS, confinement, guarded, ladder::HD_LINES};

const REPORT_BYTES: usize = 64 << 10;
/// The values that are kept, in the words of ffmpeg.
const MATRICES: [&str; 4] = ["bt709", "smpte170m", "bt470bg", "bt2020nc"];
const PRIMARIES: [&str; 5] = ["bt709", "smpte170m", "bt470bg", "bt2020", "smpte432"];
const TRANSFERS: [&str; 6] = ["bt709", "smpte170m", "iec61966-2-1", "bt2020-10", PQ, HLG];
const PQ: &str = "smpte2084";
const HLG: &str = "arib-std-b67";
/// Shows the reference white of HDR at about 200 of 255, near the value at which Chromium shows the copy. A fixed peak keeps all
/// segments equally bright.
const TONE_CURVE: &str = "reinhard:peak=10";
const RELEASED_TONE_CURVE: &str = "hable";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Colours {
    matrix: &'static str,
    primaries: &'static str,
    transfer: &'static str,
}

impl Colours {
    /// Reads a file with frames of `source`. The init segment alone is not enough: the tags can be only in the frames.
    pub(super) async fn probe(tools: &Toolset, file: &Path, source: &Rendition) -> Result<Self, Failure> {
        let entries = "stream=color_space,color_primaries,color_transfer";
        let ffprobe = Invocation::new(&tools.ffprobe)
            .args(guarded(CONTAINERS))
            .args(["-v", "error", "-show_entries", entries, "-i"])
            .args([file])
            .confined(confinement(tools, file));
        let report = ffprobe.output(TIME_LIMIT, REPORT_BYTES).await.map_err(failure)?;
        Ok(Self::read(&String::from_utf8_lossy(&report), source.height))
    }

    /// The filters that follow the scaler, each with a comma. They tag the frames, so that the size does not change the colours.
    pub(super) fn filter(self) -> String {
        let Self { matrix, primaries, transfer } = self;
        let tags = format!(
            "setparams=colorspace={matrix}:color_primaries={primaries}:color_trc={transfer}:range=tv,"
        );
        // The metadata of HDR would not describe the result.
        format!("{tags}{}sidedata=mode=delete,", self.tone_mapping(TONE_CURVE).unwrap_or_default())
    }

    /// The same for the renditions of release 0.2.0.
    pub(super) fn released_filter(self) -> String {
        self.tone_mapping(RELEASED_TONE_CURVE).unwrap_or_default()
    }

    /// Converts HDR to BT.709. Source: ITU-R BT.2408 (reference white at 203 cd/m²).
    fn tone_mapping(self, curve: &str) -> Option<String> {
        let from = [PQ, HLG].into_iter().find(|transfer| *transfer == self.transfer)?;
        Some(format!(
            "zscale=tin={from}:min=bt2020nc:pin=bt2020:rin=limited:t=linear:npl=203,format=gbrpf32le,zscale=p=bt709,\
             tonemap={curve}:desat=0,zscale=t=bt709:m=bt709:r=limited,"
        ))
    }

    fn read(report: &str, height: u32) -> Self {
        let tag = |name: &str, known: &[&'static str]| {
            let value = report.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('='))?;
            known.iter().copied().find(|known| *known == value)
        };
        let is_hdr = tag("color_transfer", &[PQ, HLG]).is_some();
        let by_size = if height < HD_LINES { "smpte170m" } else { "bt709" };
        let matrix = tag("color_space", &MATRICES).unwrap_or(if is_hdr { "bt2020nc" } else { by_size });
        let (primaries, transfer) = match matrix {
            "bt709" => ("bt709", "bt709"),
            "bt2020nc" => ("bt2020", "bt709"),
            bt601 => (bt601, "smpte170m"),
        };
        Self {
            matrix,
            primaries: tag("color_primaries", &PRIMARIES).unwrap_or(primaries),
            transfer: tag("color_transfer", &TRANSFERS).unwrap_or(transfer),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_tags_follow_from_the_matrix_or_the_size() {
        for (report, height, wanted) in [
            ("color_space=unknown\ncolor_transfer=unknown", 720, ["bt709"; 3]),
            ("color_space=unknown", 480, ["smpte170m"; 3]),
            ("color_space=bt709", 360, ["bt709"; 3]),
            ("color_space=bt470bg\ncolor_transfer=a,b", 1080, ["bt470bg", "bt470bg", "smpte170m"]),
            ("color_space=unknown\ncolor_transfer=smpte2084", 360, ["bt2020nc", "bt2020", PQ]),
            ("color_space=bt2020nc\ncolor_transfer=smpte2084", 360, ["bt2020nc", "bt2020", PQ]),
        ] {
            let Colours { matrix, primaries, transfer } = Colours::read(report, height);
            assert_eq!([matrix, primaries, transfer], wanted, "{report}");
        }
    }
}
