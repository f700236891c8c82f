//! The `horahora` program. It only calls the command line in the library.

/// With glibc's allocator, allocating took a third of the time of a page.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Freed memory of this size, such as a buffer of sled's log, returns to the system at once. That lowers the peak of long
/// listings. The buffers of most blobs are smaller, and are still reused.
const PURGE_KIB: std::ffi::c_long = 4 << 10;

fn main() -> std::process::ExitCode {
    mimalloc::option_set(mimalloc::sys::mi_option_arena_purge_immediate_size, PURGE_KIB);
    horahora::cli::main()
}
