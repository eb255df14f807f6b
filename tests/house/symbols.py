"""What the libraries of the folders ask of the system, seen at link time. Only runtime/real may reach it."""

import re
import subprocess

# C functions that only compute. A symbol of C that is not here is a door to the outside world.
PURE_C = {
    # Compression over memory.
    "LZ4F_compressFrame", "LZ4F_compressFrameBound", "LZ4F_createDecompressionContext", "LZ4F_decompress",
    "LZ4F_freeDecompressionContext", "LZ4F_isError", "ZSTD_compress", "ZSTD_compressBound",
    "ZSTD_decompressStream", "ZSTD_isError", "deflate", "deflateBound", "deflateEnd",
    "deflateInit2_", "inflate", "inflateEnd", "inflateInit2_",
    "inflateReset", "uncompress", "ZSTD_createDCtx", "ZSTD_freeDCtx", "ZSTD_DCtx_setParameter", "BZ2_bzDecompress",
    "BZ2_bzDecompressEnd", "BZ2_bzDecompressInit",
    "memchr", "memcmp", "memcpy", "memmove", "memset", "bcmp", "strlen", "strcmp", "strncmp", "strncpy", "strchr", "strrchr",
    "strtoul", "strtoull", "strtol", "strtoll", "strtod", "strtold", "strtof", "vsnprintf", "snprintf", "sscanf",
    "__isoc99_sscanf", "tolower", "toupper", "isspace", "isalpha", "isdigit", "isprint", "isalnum", "localeconv",
    "strerror_r", "fnmatch", "iscntrl", "islower", "ispunct", "isupper", "isxdigit", "memmem", "_setjmp", "longjmp",
    "sqrt", "log", "log2", "log10", "log1p", "exp", "exp2", "pow", "powf", "erfc", "floor", "ceil", "ceilf", "round", "fmod",
    "ldexp", "frexp", "scalbn", "nan", "rint", "trunc", "lround", "llround", "cbrt", "sin", "cos", "tan", "fmin", "fmax",
    "asin", "acos", "atan", "atan2", "sinh", "cosh", "tanh", "asinh", "acosh", "atanh",
    "malloc", "calloc", "realloc", "free", "aligned_alloc", "posix_memalign", "malloc_usable_size",
    # Parts of the compiler's runtime.
    "_Unwind_Resume", "__udivti3", "__umodti3", "__divti3", "__modti3", "__muloti4", "__muldc3", "__clear_cache",
    "__dso_handle", "__libc_single_threaded", "__stack_chk_fail", "_GLOBAL_OFFSET_TABLE_", "__tls_get_addr",
    "__errno_location", "__gxx_personality_v0", "__dynamic_cast", "__assert_fail", "__popcountdi2",
    # Hashes of OpenSSL, over memory.
    "EVP_sha256", "EVP_sha512", "EVP_Digest", "EVP_EncodeBlock", "EVP_DecodeBlock", "HMAC", "PKCS5_PBKDF2_HMAC",
    "CRYPTO_memcmp", "ERR_set_mark", "ERR_pop_to_mark",
    "EVP_DigestInit_ex", "EVP_DigestUpdate", "EVP_DigestFinal_ex",
    # Its ciphers, signatures and key exchange, with given keys; and addresses as text.
    "ERR_clear_error", "EVP_aes_256_gcm", "argon2id_ctx", "EVP_chacha20_poly1305", "d2i_PUBKEY", "inet_ntop", "inet_pton",
    "EVP_aes_256_ctr",
    # Compression and checksums.
    "LZ4_decompress_safe", "LZ4_compress_default", "LZ4_compressBound", "LZ4_compress_fast", "crc32", "crc32_z", "crc32_iscsi",
    "crc32_gzip_refl", "crc64_jones_refl", "lzf_decompress", "blake2b", "isal_deflate_stateless",
    "isal_deflate_stateless_init", "isal_inflate", "isal_inflate_init", "isal_inflate_reset",
    # Erasure codes of ISA-L.
    "ec_encode_data", "ec_init_tables", "gf_gen_cauchy1_matrix", "gf_invert_matrix", "gf_mul",
}
PURE_C_FORM = re.compile(r"__cxa_(?!thread_atexit)\w+|XXH3_\w+|XXH64\w*|XXH128\w*|XXH_\w+|__asan_\w+|__ubsan_\w+|"
                         r"BN_\w+|EC_\w+|__gmp[nz]_\w+|secp256k1_\w+|"  # arithmetic of OpenSSL, GMP and libsecp256k1
                         r"__gmp_get_memory_functions|"  # gmpxx frees its texts with them
                         r"EVP_(CIPHER_CTX_|Cipher|DigestSign|DigestVerify|MD_)\w*|"
                         r"EVP_PKEY_(CTX_free|CTX_new|derive\w*|free|get_\w+|new_raw_\w+)|"
                         r"__real__ZN7rocksdb\w+|"  # the two functions of RocksDB that storage/failed_reads.h wraps
                         r"pg_query_\w+|"  # PostgreSQL's parser, over memory
                         r"utf8proc_\w+|"  # Unicode's tables, which are compiled in and use no locale
                         # Lua without its libraries io, os, package and debug, and without loading files.
                         r"lua_\w+|luaL_(?!loadfile|openlibs)\w+|luaopen_(base|coroutine|table|string|math|utf8)|"
                         # Lua 5.1 likewise, under its new names, and the functions of quadruple precision that it uses.
                         r"lua51_(lua[A-Z]?_(?!loadfile)\w+|luaopen_(base|table|string|math))|"
                         r"(a?(cos|sin|tan)h?|atan2|exp|log|log10|pow)f128|"
                         r"__(extenddftf2|trunctfdf2)|"
                         r"__sanitizer_\w+|__(isoc23|isoc99)_strto\w+")

# Doors within libraries of C++. Everything else of their symbols computes.
CXX_DOORS = re.compile(
    r"std::chrono::.*::now|std::thread\b|std::this_thread|std::jthread|std::async|std::condition_variable|"
    r"std::__basic_future|std::__future_base|std::random_device|std::filesystem::(?!__cxx11::path\b)|"
    r"std::basic_[io]?fstream|"
    r"std::basic_filebuf|std::(of|if|f)stream|std::(cout|cerr|clog|cin)\b|"
    r"rocksdb::Env::Default|rocksdb::FileSystem::Default|rocksdb::SystemClock::Default|"
    r"fmt::v\d+::(vprint|detail::print)|fmt::v\d+::(file|buffered_file|ostream|pipe)\b|"
    r"boost::asio|boost::filesystem|boost::process|boost::interprocess|boost::this_thread|"
    r"google::protobuf::io::(FileInput|FileOutput|CopyingFile|Istream|Ostream)")

MOUNT = [
    "pthread_mutex_lock",
    "pthread_mutex_unlock",
    "std::thread::_M_start_thread(std::unique_ptr<std::thread::_State, std::default_delete<std::thread::_State> >, void (*)())",
    "std::thread::_State::~_State()",
    "std::thread::detach()",
    "typeinfo for std::thread::_State",
    "fuse_add_direntry", "fuse_opt_add_arg", "fuse_opt_free_args", "fuse_reply_attr", "fuse_reply_buf",
    "fuse_reply_create", "fuse_reply_entry", "fuse_reply_err", "fuse_reply_open", "fuse_reply_readlink",
    "fuse_reply_statfs", "fuse_reply_write", "fuse_reply_xattr", "fuse_req_ctx", "fuse_req_userdata",
    "fuse_session_destroy", "fuse_session_exit", "fuse_session_exited", "fuse_session_fd", "fuse_session_mount",
    "fuse_session_new", "fuse_session_process_buf", "fuse_session_receive_buf", "fuse_session_unmount", "geteuid",
    "getgrgid", "getgrnam", "getpwnam", "getpwuid",
]

# CLI11's header, which all cold units read, defines validators of paths.
IN_COLD_UNITS = "std::filesystem::status(std::filesystem::__cxx11::path const&, std::error_code&)"
PROTOBUF_DESCRIPTORS = dict.fromkeys(("pthread_once", "__once_proxy"),
                                     "libprotobuf's header resolves types lazily in pools that ask for it; ours do not")

# folder: {symbol: why}
ALLOWED = {
    "base": {
        "stderr": "assert.cc names the broken invariant before the process ends",
        "fprintf": "assert.cc, likewise",
        "fflush": "assert.cc, likewise",
        "abort": "assert.cc, likewise",
    },
    "storage": {
        "pthread_mutex_lock": "memtable.cc: RocksDB's own threads may read a memtable while the core writes to it",
        "pthread_mutex_unlock": "memtable.cc, likewise",
        "sched_yield": "rocksdb_adapters.cc: RocksDB's own threads give way to others",
        "__cxa_thread_atexit": "memtable.cc, likewise: each thread looks entries up with a cursor of its own",
    },
    "front": {
        "RAND_bytes": "secret_random.cc: keys and passwords must not be predictable; the simulator takes seeded ones",
    },
    "applications": {
        "RAND_bytes": "effects.cc: crypto.random must not be predictable; the simulator takes its seeded numbers instead",
    },
    "keys": {
        "__cxa_thread_atexit": "script/script.cc: each thread has its own cache of compiled scripts",
    },
    "streams": {
        "__cxa_thread_atexit": "functions/regular_expressions.cc: each thread has its own cache of compiled patterns",
        **PROTOBUF_DESCRIPTORS,
    },
    "log": PROTOBUF_DESCRIPTORS,
    "formats": PROTOBUF_DESCRIPTORS,
    "files": dict.fromkeys(MOUNT, "mount/: the kernel's FUSE through libfuse, and the users of this machine"),
}


def undefined_symbols(archive):
    """Symbols that the objects of a folder's archives need and none of them defines."""
    archives = [archive, *archive.parent.glob(f"{archive.stem}_cold.a")]
    listed = subprocess.run(["nm", "-C", *archives], capture_output=True, text=True, check=True).stdout
    needed, defined = {}, set()
    member = ""
    for line in listed.splitlines():
        if line.endswith(".o:"):
            member = line[:-1]
            continue
        match = re.match(r"^(?:[0-9a-f]+)?\s+([A-Za-z])\s(.+)$", line)
        if not match:
            continue
        kind, name = match.groups()
        if kind in "Uw":
            needed.setdefault(name, member)
        else:
            defined.add(name)
    return {name: member for name, member in needed.items() if name not in defined}


def is_door(name):
    if name.startswith(("typeinfo", "vtable", "VTT", "guard variable", "operator", "construction vtable")):
        return bool(CXX_DOORS.search(name))
    if "::" in name or "(" in name:
        return bool(CXX_DOORS.search(name))
    plain = name.split("@")[0]
    return plain not in PURE_C and not PURE_C_FORM.fullmatch(plain)


def banned_calls(folder, archive):
    allowed = ALLOWED.get(folder, {})
    return [f"{archive.name}({member}): {name} is for runtime/real"
            for name, member in sorted(undefined_symbols(archive).items())
            if name not in allowed and is_door(name) and not (name == IN_COLD_UNITS and "_cold" in member)]


def unused_allowances(folder, archive):
    needed = undefined_symbols(archive)
    return [f"{folder}: nothing needs {name} any more: take it from the list"
            for name in ALLOWED.get(folder, {}) if name not in needed]
