//! The library that replaces Linux's vDSO in each process. It reads our [`super::Clock`] without a stop.
//!
//! Otherwise three of four stops would only read the clock. Each reading takes a microsecond, so that a loop which waits for
//! a time comes to an end.

/// Where each process has the page of the clock.
pub(crate) const CLOCK_PAGE: u64 = 0x6f00_0000_0000;

const CODE_BYTES: usize = 384;

/// Each function begins at a multiple of 128 bytes.
const FUNCTIONS: [&str; 3] = ["__vdso_clock_gettime", "__vdso_gettimeofday", "__vdso_time"];

std::arch::global_asm!(
    ".pushsection .rodata.redrill_vdso, \"a\"",
    ".globl redrill_vdso",
    ".hidden redrill_vdso",
    // Leaves the time in rax and the page in r8, or jumps to the label 9 if the turn is over.
    ".macro redrill_read_clock",
    "movabs r8, {page}",
    "mov rax, [r8]",
    "cmp rax, [r8 + 8]",
    "jge 9f",
    "add rax, 1000",
    "mov [r8], rax",
    "xor edx, edx",
    "mov r9d, 1000000000",
    ".endm",
    "redrill_vdso:",
    // Clocks 0 and 5 have the date. 1, 4, 6 and 7 are monotonic.
    "cmp edi, 7",
    "ja 9f",
    "mov ecx, 0xf3",
    "bt ecx, edi",
    "jnc 9f",
    "redrill_read_clock",
    "mov ecx, 0x21",
    "bt ecx, edi",
    "mov rcx, [r8 + 16]",
    "cmovc rcx, [r8 + 24]",
    "add rax, rcx",
    "div r9",
    "mov [rsi], rax",
    "mov [rsi + 8], rdx",
    "xor eax, eax",
    "ret",
    "9: mov eax, 228",
    "syscall",
    "ret",
    ".org redrill_vdso + 128",
    "test rdi, rdi",
    "jz 9f",
    "test rsi, rsi",
    "jnz 9f",
    "redrill_read_clock",
    "add rax, [r8 + 24]",
    "div r9",
    "mov [rdi], rax",
    "mov rax, rdx",
    "xor edx, edx",
    "mov ecx, 1000",
    "div rcx",
    "mov [rdi + 8], rax",
    "xor eax, eax",
    "ret",
    "9: mov eax, 96",
    "syscall",
    "ret",
    ".org redrill_vdso + 256",
    "redrill_read_clock",
    "add rax, [r8 + 24]",
    "div r9",
    "test rdi, rdi",
    "jz 8f",
    "mov [rdi], rax",
    "8: ret",
    "9: mov eax, 201",
    "syscall",
    "ret",
    ".org redrill_vdso + {size}",
    ".popsection",
    page = const CLOCK_PAGE,
    size = const CODE_BYTES,
);

// SAFETY: the assembly above defines these constant bytes.
unsafe extern "C" {
    safe static redrill_vdso: [u8; CODE_BYTES];
}

/// Where the parts of the image begin.
const DYNAMIC: u64 = 176;
const HASH: u64 = 288;
const SYMBOLS: u64 = 320;
const STRINGS: u64 = 416;
const CODE: u64 = 512;
const END: u64 = CODE + CODE_BYTES as u64;

/// A shared object with just what glibc, musl and Go need to find its functions.
pub(crate) fn image() -> Vec<u8> {
    let (mut strings, mut symbols) = (b"\0linux-vdso.so.1\0".to_vec(), vec![0; 3]);
    for (name, at) in FUNCTIONS.iter().zip((CODE..).step_by(128)) {
        // A global function in section 1.
        symbols.extend([strings.len() as u64 | 0x12 << 32 | 1 << 48, at, 128]);
        strings.extend(name.bytes().chain([0]));
    }
    // For x86-64, with two program headers of 56 bytes after these 64.
    let header = [
        0x0001_0102_464c_457f,
        0,
        0x0001_003e_0003,
        0,
        64,
        0,
        0x0038_0040 << 32,
        2,
    ];
    let loaded = [1 | 5 << 32, 0, 0, 0, END, END, 4096];
    let dynamic = [2 | 4 << 32, DYNAMIC, DYNAMIC, DYNAMIC, 112, 112, 8];
    let size = strings.len() as u64;
    // DT_SONAME, DT_HASH, DT_STRTAB, DT_SYMTAB, DT_STRSZ and DT_VERDEF. Go needs a list of versions, and the empty symbol serves as one.
    let entries = [
        14,
        1,
        4,
        HASH,
        5,
        STRINGS,
        6,
        SYMBOLS,
        10,
        size,
        0x6fff_fffc,
        SYMBOLS,
        0,
        0,
    ];
    // One bucket, whose chain has the symbols 1, 2 and 3.
    let hash = [1 | 4 << 32, 1, 2 | 3 << 32, 0];
    let words = [&header[..], &loaded, &dynamic, &entries, &hash, &symbols].concat();
    let mut image = Vec::from_iter(words.into_iter().flat_map(u64::to_le_bytes));
    image.extend(strings);
    image.resize(CODE as usize, 0);
    image.extend(redrill_vdso);
    image
}
