//! The ffmpeg arguments for each rendition. Manifests contain them as the recipe.

use horahora_protocol::manifest::Rendition;
use horahora_protocol::manifest::{MediaKind, Recipe};
use horahora_system::tools::hardware::Hardware;

use super::{
    ladder::{Encoded, Encoder, How, Rung, SEGMENT, SLOWER},
    probe::Light,
    timeline::KEEP_TIMES,
};

/// Stands for the file in a recipe that has arguments before it.
pub const SOURCE: &str = "SOURCE";
/// Shows the first frame at 0, however late it is. Frames before 0 are needed to decode later ones, and pass 300 times as fast.
/// No frame is shown before it is decoded, because ffmpeg and mpv would then delay the whole picture.
const FROM_ZERO: &str = r"setts=time_base=1/90000:pts=PTS:dts=DTS,setts=pts=if(N\,max(PTS\,(PTS-STARTDTS)/300)\,0):dts=if(N\,max(PREV_OUTDTS+1\,max(DTS\,(DTS-STARTDTS)/300))\,0)";
/// Samples by which ffmpeg's AAC encoder delays the sound. Browsers play them, because segments have no edit list.
const AAC_DELAY: u32 = 1024;

impl Rung {
    /// The arguments that manifests list: those after the input, or else all with [`SOURCE`] for the file.
    #[must_use]
    pub fn args(&self) -> Vec<String> {
        let mut args = self.input_args();
        if !args.is_empty() {
            args.extend(["-i", SOURCE].map(str::to_owned));
        }
        args.extend(self.output_args());
        args
    }

    /// ffmpeg's arguments before the input.
    pub(crate) fn input_args(&self) -> Vec<String> {
        self.clock.as_ref().map_or_else(Vec::new, |clock| clock.input_args(self.stream))
    }

    /// ffmpeg's arguments between input and output.
    #[must_use]
    pub fn output_args(&self) -> Vec<String> {
        let has_clock = self.clock.is_some();
        let text = match &self.how {
            How::CopyVideo { shortest, is_hevc, until, .. } => {
                let end = until.map(|until| format!(r"+gte(dts*tb\,{until:.6})")).unwrap_or_default();
                let times = format!(r"-bsf:v noise=drop=lt(pts\,startpts){end},{FROM_ZERO} ");
                format!(
                    "-c copy {}{}-an {CLEAN} -min_frag_duration {:.0} -movflags +frag_keyframe{FRAGMENTED} -f mp4",
                    if has_clock { &times } else { "" },
                    // Apple's players accept only this name for HEVC.
                    if *is_hevc { "-tag:v hvc1 " } else { "" },
                    shortest * 1e6
                )
            }
            How::Copy { from_packets, from, every } => {
                copied_audio(*from_packets, has_clock.then_some(*from), *every)
            }
            How::Aac { channels, every } => encoded_audio(*channels, has_clock, *every),
            How::Encoded(settings) => settings.args(has_clock),
        };
        let stream = ["-map".to_owned(), format!("0:{}", self.stream)];
        stream.into_iter().chain(text.split_whitespace().map(str::to_owned)).collect()
    }
}

/// With `from`, the copy begins with the first packet after that time, and keeps its time.
fn copied_audio(from_packets: bool, from: Option<f64>, every: u32) -> String {
    let drop = from.map(|from| format!(r"noise=drop=lt(pts*tb\,{:.6})", (from - 0.001).max(0.0)));
    let filters: Vec<&str> =
        drop.as_deref().into_iter().chain(from_packets.then_some("aac_adtstoasc")).collect();
    let filters = if filters.is_empty() { String::new() } else { format!("-bsf:a {} ", filters.join(",")) };
    let (options, kept) = if from.is_some() {
        ("-avoid_negative_ts disabled -use_editlist 0 ", "+frag_discont")
    } else {
        ("", "")
    };
    // The codec parameters come from the first packet, so write the header after it.
    let later = if from_packets { "+delay_moov" } else { "" };
    format!(
        "-c copy -vn {CLEAN} {filters}{options}-frag_duration {every}000000 -movflags {}{kept}{later} -f mp4",
        &FRAGMENTED[1..]
    )
}

/// ffmpeg builds its filters again when the format of the sound changes, and they forget how much they have written. So with
/// a clock, a first step gives the sound one format, and a second one fills its gaps.
fn encoded_audio(channels: u32, has_clock: bool, every: u32) -> String {
    let filling = if has_clock {
        format!(
            "-c:a pcm_f32le -ac {channels} -ar 48000 -f null - -dec 0:0 \
             -filter_complex [dec:0]aresample=async=1:min_hard_comp=0.02:first_pts={AAC_DELAY}[filled] -map [filled]"
        )
    } else {
        "-af aresample=async=1:first_pts=0".to_owned()
    };
    format!(
        "{filling} -c:a aac -b:a {}k -ac {channels} -ar 48000 -vn {CLEAN} \
         -flags +bitexact -frag_duration {every}000000 -movflags {} -f mp4",
        64 * channels,
        &FRAGMENTED[1..]
    )
}

/// Makes x264 produce the same bytes with every instruction set. x264 still detects the processor and uses its fastest code.
const ANY_PROCESSOR: &str = "cpu-independent=1:";
/// Stands in place of [`ANY_PROCESSOR`] in the recipes of earlier releases.
const ONLY_AVX2: &str = "asm=AVX2:";
/// Chosen to match x264's `veryfast` preset, see ADR 0022.
const AV1_PRESET: u32 = 9;
const AV1_CRF: u32 = 42;
/// Frames between key frames if the frame rate is variable.
const AV1_GOP: u32 = 100;
pub(crate) const HD_TAGS: &str = ",setparams=colorspace=bt709:color_primaries=bt709:color_trc=bt709";
const VARIABLE: &str = "-fps_mode vfr -enc_time_base 1/90000 -video_track_timescale 90000";
pub(super) const CLEAN: &str = "-map_metadata -1 -map_chapters -1 -sn -dn -fflags +bitexact";
pub(super) const FRAGMENTED: &str = "+empty_moov+default_base_moof+cmaf";

/// The filter parts that keep the aspect ratio of each part of a video, if it is `framed`: options for the scale
/// filter, and a last filter that adds black bars.
pub(super) fn frame(framed: bool, width: u32, height: u32) -> (&'static str, String) {
    if framed {
        (":force_original_aspect_ratio=decrease:reset_sar=1", format!(",pad={width}:{height}:-1:-1"))
    } else {
        ("", String::new())
    }
}

/// Whether these arguments add black bars to parts with another aspect ratio.
#[must_use]
pub fn is_framed(args: &[String]) -> bool {
    args.iter().any(|arg| arg.contains(",pad="))
}

/// Whether a rendition has the same data as the original file.
#[must_use]
pub fn is_copied(rendition: &Rendition) -> bool {
    rendition.recipe.args.windows(2).any(|pair| pair == ["-c", "copy"])
}

/// Whether a rendition was placed on the timeline by a clock.
#[must_use]
pub fn has_clock(rendition: &Rendition) -> bool {
    rendition.recipe.args.iter().any(|arg| arg == KEEP_TIMES)
}

/// Whether two recipes give renditions of the same kind and quality.
#[must_use]
pub fn is_equivalent(one: &Recipe, other: &Recipe) -> bool {
    let current = |arg: &String| arg.replace(ONLY_AVX2, ANY_PROCESSOR);
    one.tool == other.tool && one.args.iter().map(current).eq(other.args.iter().map(current))
}

/// The arguments for a small H.264 rendition of the first stream. The node tests ffmpeg with them.
#[must_use]
pub fn sample_args() -> Vec<String> {
    let settings = Encoded {
        encoder: Encoder::H264,
        width: 256,
        height: 144,
        frame_rate: Some((25, 1)),
        max_kbps: 1_000,
        cuts: None,
        slower: false,
        deinterlace: false,
        light: Light::Standard,
        tags_hd: false,
        framed: false,
    };
    let (kind, how) = (MediaKind::Video, How::Encoded(settings));
    Rung { id: String::new(), kind, stream: 0, how, clock: None, lang: None, name: None }.output_args()
}

impl Encoded {
    /// Uses one thread and a bit-exact scaler, so that all x86-64 machines produce the same bytes.
    fn args(&self, has_clock: bool) -> String {
        // A variable frame rate is kept.
        let rate = match self.frame_rate {
            Some((n, d)) => format!("-fps_mode cfr -r {n}/{d}"),
            // Members check each other's segments by their decoding times, which B-frames would move away after a pause.
            None if has_clock => format!("{VARIABLE} -bf 0 -bsf:v {FROM_ZERO}"),
            None => VARIABLE.to_owned(),
        };
        let (codec, upload) = match self.encoder {
            Encoder::H264 => (self.h264(), ""),
            Encoder::Av1 => (self.av1(), ""),
            Encoder::Hardware(hardware) => (self.hardware(hardware), hardware.upload()),
        };
        format!(
            "-an -vf {}{upload} {rate} {codec} {CLEAN} -movflags +frag_keyframe{FRAGMENTED} -f mp4",
            self.filter(),
        )
    }

    /// The ffmpeg filter that prepares each frame for encoding.
    pub(super) fn filter(&self) -> String {
        let Self { width, height, .. } = self;
        let deinterlace = if self.deinterlace { "yadif," } else { "" };
        let slower = if self.slower { format!("fps={SLOWER},") } else { String::new() };
        let tags = if self.tags_hd { HD_TAGS } else { "" };
        let (fitting, bars) = frame(self.framed, *width, *height);
        format!(
            "{slower}{deinterlace}scale={width}:{height}{fitting}:flags=bicubic+accurate_rnd+bitexact,{}setsar=1,format=yuv420p{bars}{tags}",
            self.light.filter(),
        )
    }

    /// Number of frames per segment, if the frame rate is constant.
    fn segment(&self) -> Option<u32> {
        self.frame_rate.map(|(n, d)| (SEGMENT * f64::from(n) / f64::from(d)).ceil() as u32)
    }

    /// The positions of key frames for ffmpeg.
    fn keys(&self) -> String {
        self.cuts.as_ref().map_or_else(
            || format!("expr:gte(t,n_forced*{SEGMENT})"),
            |cuts| cuts.iter().map(|cut| format!("{cut:.6}")).collect::<Vec<_>>().join(","),
        )
    }

    /// Graphics cards have no common setting for quality. Half of the maximum bit rate suits most videos.
    fn hardware(&self, hardware: Hardware) -> String {
        let gop = self.segment().map_or(AV1_GOP, |frames| frames * 3);
        let (kbps, keys) = (self.max_kbps, self.keys());
        format!(
            "-c:v {} -g {gop} -b:v {}k -maxrate {kbps}k -bufsize {}k -force_key_frames {keys} -flags +bitexact+cgop",
            hardware.encoder(),
            kbps / 2,
            kbps * 2
        )
    }

    fn h264(&self) -> String {
        // `-force_key_frames` sets the key frames. This is only an upper limit, which a variable frame rate does not
        // have.
        let gop = self.segment().map_or("infinite".to_owned(), |frames| (frames * 3).to_string());
        let keys = self.keys();
        let kbps = self.max_kbps;
        format!(
            "-c:v libx264 -preset veryfast -threads 1 -x264-params {ANY_PROCESSOR}scenecut=0:keyint={gop} -crf 23 \
             -maxrate {kbps}k -bufsize {}k -force_key_frames {keys} -flags +bitexact+cgop",
            kbps * 2
        )
    }

    fn av1(&self) -> String {
        let gop = self.segment().unwrap_or(AV1_GOP);
        format!(
            "-c:v libsvtav1 -preset {AV1_PRESET} -crf {AV1_CRF} -g {gop} -svtav1-params lp=1:scd=0 -flags +bitexact"
        )
    }
}

impl Light {
    /// ffmpeg's filters that convert HDR to standard dynamic range, followed by a comma. Source: ITU-R BT.2408
    /// (reference white at 203 cd/m²). The tone curve is Hable's.
    pub(super) fn filter(self) -> String {
        let from = match self {
            Self::Standard => return String::new(),
            Self::Pq => "smpte2084",
            Self::Hlg => "arib-std-b67",
        };
        format!(
            "zscale=tin={from}:min=bt2020nc:pin=bt2020:rin=limited:t=linear:npl=203,format=gbrpf32le,zscale=p=bt709,\
             tonemap=hable:desat=0,zscale=t=bt709:m=bt709:r=limited,"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recipes_of_earlier_releases_are_equivalent() {
        let recipe = |from: &str, to: &str| Recipe {
            tool: "ffmpeg 9".to_owned(),
            args: sample_args().iter().map(|arg| arg.replace(from, to)).collect(),
        };
        let current = Recipe { tool: "ffmpeg 9".to_owned(), args: sample_args() };
        let released = recipe("cpu-independent=1", "asm=AVX2");
        assert!(released.args.contains(&"asm=AVX2:scenecut=0:keyint=300".to_owned()), "{released:?}");
        assert!(is_equivalent(&released, &current));
        assert!(!is_equivalent(&recipe("keyint=300", "keyint=100"), &current));
        assert!(!is_equivalent(&Recipe { tool: "ffmpeg 8".to_owned(), ..released }, &current));
    }
}
