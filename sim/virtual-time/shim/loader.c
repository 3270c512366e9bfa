/* The entry point: `shim PATH ARGC` loads the program at PATH as `execve` would. Loading it here
 * instead of preloading a library covers static programs and the dynamic linker too.
 *
 * The program's arguments are the first ARGC strings of the shim's environment. They may hold
 * passwords, and every user can read the arguments of a process, but not its environment. */
#include "shim.h"

#include <elf.h>
#include <fcntl.h>
#include <sys/mman.h>

enum { PAGE = 4096, MAX_SEGMENTS = 64, MAX_SCRIPT_DEPTH = 4, SCRIPT_LINE = 256 };

struct image {
    u64 bias, entry, segments, segment_count;
    char interpreter[PATH_LIMIT];
};

static u64 page_start(u64 address) { return address & -(u64)PAGE; }
static u64 page_end(u64 address) { return page_start(address + PAGE - 1); }

/* Makes the host end the run. */
static _Noreturn void fail(long error, const char *path) {
    for (;;) ask_host(&(struct call){REQUEST_LOAD_FAILED, {(long)path, error}}, NULL);
}

static long check(long result, const char *path) {
    if (result < 0) fail(-result, path);
    return result;
}

static long open_program(const char *path) {
    return check(ask_host(&(struct call){SYS_open, {(long)path, O_RDONLY}}, NULL), path);
}

static long map_segment(long fd, const Elf64_Phdr *segment, u64 bias) {
    const int flags = MAP_PRIVATE | MAP_FIXED;
    int protection = (segment->p_flags & PF_R ? PROT_READ : 0) |
                     (segment->p_flags & PF_W ? PROT_WRITE : 0) |
                     (segment->p_flags & PF_X ? PROT_EXEC : 0);
    u64 address = bias + segment->p_vaddr, start = page_start(address);
    u64 file_end = address + segment->p_filesz, end = address + segment->p_memsz;
    long result = 0;
    if (end > file_end)
        result = sys(mmap, start, end - start, protection, flags | MAP_ANONYMOUS, -1, 0);
    if (result < 0 || !segment->p_filesz) return result;
    u64 offset = page_start(segment->p_offset);
    result = sys(mmap, start, file_end - start, protection, flags, fd, offset);
    if (result >= 0 && end > file_end && protection & PROT_WRITE)
        memset((void *)file_end, 0, page_end(file_end) - file_end);
    return result;
}

static void load_elf(long fd, const char *path, struct image *image) {
    static Elf64_Phdr segments[MAX_SEGMENTS];
    Elf64_Ehdr header = {0};
    check(sys(pread64, fd, &header, sizeof header, 0), path);
    if (header.e_ident[EI_CLASS] != ELFCLASS64 || header.e_machine != EM_X86_64 ||
        header.e_phnum > MAX_SEGMENTS)
        fail(ENOEXEC, path);
    check(sys(pread64, fd, segments, header.e_phnum * sizeof *segments, header.e_phoff), path);
    const Elf64_Phdr *end = segments + header.e_phnum;

    u64 low = ~0UL, high = 0;
    for (const Elf64_Phdr *segment = segments; segment < end; segment++) {
        if (segment->p_type != PT_LOAD) continue;
        if (segment->p_vaddr < low) low = page_start(segment->p_vaddr);
        if (segment->p_vaddr + segment->p_memsz > high) high = segment->p_vaddr + segment->p_memsz;
    }
    if (header.e_type == ET_DYN) {
        long space = sys(mmap, 0, high - low, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
        image->bias = check(space, path) - low;
    }
    for (const Elf64_Phdr *segment = segments; segment < end; segment++) {
        if (segment->p_type == PT_INTERP && segment->p_filesz < PATH_LIMIT)
            check(sys(pread64, fd, image->interpreter, segment->p_filesz, segment->p_offset), path);
        if (segment->p_type != PT_LOAD) continue;
        check(map_segment(fd, segment, image->bias), path);
        if (header.e_phoff - segment->p_offset < segment->p_filesz)
            image->segments = image->bias + segment->p_vaddr + header.e_phoff - segment->p_offset;
    }
    image->entry = image->bias + header.e_entry;
    image->segment_count = header.e_phnum;
    sys(close, fd);
}

static bool is_blank(char character) { return character == ' ' || character == '\t'; }

/* Splits the text after `#!` in place. Returns the interpreter and sets its optional argument. */
static char *parse_script_line(char *line, char **argument) {
    char *end = line;
    while (*end && *end != '\n') end++;
    while (end > line && is_blank(end[-1])) end--;
    *end = '\0';
    while (is_blank(*line)) line++;
    char *rest = line;
    while (*rest && !is_blank(*rest)) rest++;
    while (is_blank(*rest)) *rest++ = '\0';
    *argument = *rest ? rest : NULL;
    return line;
}

/* Follows `#!` lines to an ELF file and loads it. Interpreters are put before `arguments`, where
 * there must be room for them. Returns the new start of the arguments. */
static char **load_program(char *path, char **arguments, struct image *image) {
    static char lines[MAX_SCRIPT_DEPTH][SCRIPT_LINE];
    for (int depth = 0; depth < MAX_SCRIPT_DEPTH; depth++) {
        char *line = lines[depth], *argument = NULL;
        long fd = open_program(path);
        check(sys(pread64, fd, line, SCRIPT_LINE - 1, 0), path);
        if (line[0] == ELFMAG0 && line[1] == ELFMAG1 && line[2] == ELFMAG2 && line[3] == ELFMAG3) {
            load_elf(fd, path, image);
            ask_host(&(struct call){REQUEST_LOADED, {(long)path}}, NULL);
            return arguments;
        }
        sys(close, fd);
        arguments[0] = path;
        /* It is too late to return ENOEXEC, so do what a shell or `execvp` would do then. */
        bool is_script = line[0] == '#' && line[1] == '!';
        path = is_script ? parse_script_line(line + 2, &argument) : "/bin/sh";
        if (argument) *--arguments = argument;
        *--arguments = path;
    }
    fail(ELOOP, path);
}

static void join_world(void) {
    const int flags = MAP_SHARED | MAP_FIXED;
    if (sys(mmap, shared, SHARED_WORDS * 8, PROT_READ | PROT_WRITE, flags, SHARED_FD, 0) < 0)
        sys(exit_group, EXIT_NO_SHARED_MEMORY);
    die_with_host();
    set_signal_mask(~0UL);
    install_handlers();
    wake_offset = shared[SLOT] / MAX_THREADS * MAX_THREADS;
}

/* `stack` is the kernel's initial stack: argc, argv, the environment and the auxiliary vector. */
_Noreturn void start_guest(u64 *stack) {
    static struct image program, linker;
    static unsigned char random_bytes[16];
    join_world();
    struct call start = {REQUEST_START, {(long)emulated_fds, (long)random_bytes}};
    u64 signal_mask = ask_host(&start, NULL);

    char *path = (char *)stack[1];
    size_t count = 0;
    for (char *digit = (char *)stack[2]; *digit; digit++) count = count * 10 + (*digit - '0');
    /* The null pointer that ends the shim's arguments moves behind the program's. */
    u64 *first = stack + 3, *last = first + count + 1;
    for (size_t index = 0; index < count; index++) first[index] = first[index + 1];
    first[count] = 0;
    while (*last++) {}
    size_t vector_offset = last - first;
    while (*last != AT_NULL) last += 2;
    size_t words = last + 2 - first, room = 2 * MAX_SCRIPT_DEPTH + 2;

    /* The program's stack is a copy, with room for interpreters and alignment. */
    u64 copy[room + words];
    memcpy(copy + room, first, words * sizeof(u64));
    u64 *arguments = (u64 *)load_program(path, (char **)(copy + room), &program);
    if (program.interpreter[0])
        load_elf(open_program(program.interpreter), program.interpreter, &linker);

    for (u64 *entry = copy + room + vector_offset; entry[0] != AT_NULL; entry += 2)
        switch (entry[0]) {
        case AT_PHDR: entry[1] = program.segments; break;
        case AT_PHNUM: entry[1] = program.segment_count; break;
        case AT_ENTRY: entry[1] = program.entry; break;
        case AT_BASE: entry[1] = linker.bias; break;
        case AT_EXECFN: entry[1] = (u64)path; break;
        case AT_RANDOM: entry[1] = (u64)random_bytes; break;
        case AT_SYSINFO_EHDR: entry[1] = (u64)build_vdso(); break;
        }

    u64 *top = arguments - 1;
    *top = count + (copy + room - arguments);
    if ((u64)top % 16) {
        for (u64 *word = top; word < copy + room + words; word++) word[-1] = word[0];
        top--;
    }
    static gregset_t registers;
    registers[REG_RSP] = (greg_t)top;
    registers[REG_RIP] = linker.entry ? linker.entry : program.entry;
    set_signal_mask(signal_mask & ~RESERVED_SIGNALS);
    jump_to_registers(registers);
}
