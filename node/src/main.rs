//! The `horahora` program. It only calls the command line in the library.

/// With glibc's allocator, allocating took a third of the time of a page.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> std::process::ExitCode {
    horahora::cli::main()
}
