/* Virtual clocks, and a replacement for the kernel's vDSO that reads them without a trap. */
#include "shim.h"

#include <elf.h>
#include <sys/mman.h>

bool budget_is_spent(void) {
    return shared[NATIVE_CALLS] + shared[CLOCK_READS] >= BUDGET ||
           (shared[WALL_READ_LIMIT] && shared[WALL_READS] >= shared[WALL_READ_LIMIT]);
}

/* While a thread runs, its node's clocks only gain a nanosecond with each read, so one that keeps
 * reading has to yield. This must not be called from the SIGSYS handler with the budget spent. */
u64 read_clock(long clock) {
    if (budget_is_spent()) {
        long number = REQUEST_YIELD;
        __asm__ volatile("syscall" : "+a"(number) : : "rcx", "r11", "memory");
    }
    u64 reads = shared[CLOCK_READS]++;
    /* The clocks of particular processes and threads have negative ids. */
    if (clock == CLOCK_PROCESS_CPUTIME_ID || clock == CLOCK_THREAD_CPUTIME_ID || clock < 0)
        return (shared[PROCESS_READS] + reads) * CPU_PER_READ;
    bool is_wall = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE || clock == CLOCK_TAI;
    shared[WALL_READS] += is_wall;
    return shared[is_wall ? WALL : MONOTONIC] + reads;
}

long virtual_clock_gettime(int clock, struct timespec *time) {
    u64 now = read_clock(clock);
    *time = (struct timespec){now / NANOS_PER_SECOND, now % NANOS_PER_SECOND};
    return 0;
}

long virtual_gettimeofday(struct timeval *time, struct timezone *zone) {
    u64 now = read_clock(CLOCK_REALTIME);
    if (time) *time = (struct timeval){now / NANOS_PER_SECOND, now % NANOS_PER_SECOND / 1000};
    if (zone) *zone = (struct timezone){0, 0};
    return 0;
}

long virtual_time(long *time) {
    long seconds = read_clock(CLOCK_REALTIME) / NANOS_PER_SECOND;
    if (time) *time = seconds;
    return seconds;
}

static long virtual_getcpu(unsigned *cpu, unsigned *node) {
    if (cpu) *cpu = 0;
    if (node) *node = 0;
    return 0;
}

enum { SYMBOLS = 5 }; /* Symbol 0 is reserved. */

/* The symbol version that callers ask for, and its ELF hash. */
#define VERSION_NAME "LINUX_2.6"
enum { VERSION_HASH = 0x3ae75f6, VERSION_INDEX = 2 };

/* The least ELF image that glibc, musl and Go accept as a vDSO. */
struct vdso {
    Elf64_Ehdr header;
    Elf64_Phdr segments[2];
    Elf64_Dyn dynamic[8];
    Elf64_Sym symbols[SYMBOLS];
    struct {
        Elf64_Word bucket_count, chain_count, bucket, chain[SYMBOLS];
    } hash;
    Elf64_Verdef version;
    Elf64_Verdaux version_name;
    Elf64_Versym symbol_versions[SYMBOLS];
    char names[SYMBOLS][32]; /* The first is the empty name, followed by that of the version. */
    unsigned char code[SYMBOLS][16];
};

static void export(struct vdso *image, int index, const char *name, void *function) {
    unsigned char jump[12] = {0x48, 0xb8, [10] = 0xff, 0xe0}; /* mov $function, %rax; jmp *%rax */
    memcpy(jump + 2, &function, sizeof function);
    memcpy(image->code[index], jump, sizeof jump);
    memcpy(image->names[index], name, string_length(name));
    image->symbol_versions[index] = VERSION_INDEX;
    image->hash.chain[index] = index - 1;
    image->symbols[index] = (Elf64_Sym){
        .st_name = index * sizeof image->names[0],
        .st_info = ELF64_ST_INFO(STB_GLOBAL, STT_FUNC),
        .st_shndx = 1,
        .st_value = image->code[index] - (unsigned char *)image,
        .st_size = sizeof jump,
    };
}

void *build_vdso(void) {
    const u64 size = sizeof(struct vdso), dynamic = offsetof(struct vdso, dynamic);
    struct vdso *image =
        (void *)sys(mmap, 0, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    image->header = (Elf64_Ehdr){
        .e_ident = {ELFMAG0, ELFMAG1, ELFMAG2, ELFMAG3, ELFCLASS64, ELFDATA2LSB, EV_CURRENT},
        .e_type = ET_DYN,
        .e_machine = EM_X86_64,
        .e_version = EV_CURRENT,
        .e_phoff = offsetof(struct vdso, segments),
        .e_ehsize = sizeof(Elf64_Ehdr),
        .e_phentsize = sizeof(Elf64_Phdr),
        .e_phnum = 2,
    };
    image->segments[0] = (Elf64_Phdr){PT_LOAD, PF_R | PF_X, 0, 0, 0, size, size, 4096};
    image->segments[1] = (Elf64_Phdr){PT_DYNAMIC, PF_R, dynamic, dynamic, dynamic,
                                      sizeof image->dynamic, sizeof image->dynamic, 8};
    image->dynamic[0] = (Elf64_Dyn){DT_HASH, {offsetof(struct vdso, hash)}};
    image->dynamic[1] = (Elf64_Dyn){DT_SYMTAB, {offsetof(struct vdso, symbols)}};
    image->dynamic[2] = (Elf64_Dyn){DT_SYMENT, {sizeof(Elf64_Sym)}};
    image->dynamic[3] = (Elf64_Dyn){DT_STRTAB, {offsetof(struct vdso, names)}};
    image->dynamic[4] = (Elf64_Dyn){DT_STRSZ, {sizeof image->names}};
    image->dynamic[5] = (Elf64_Dyn){DT_VERDEF, {offsetof(struct vdso, version)}};
    image->dynamic[6] = (Elf64_Dyn){DT_VERSYM, {offsetof(struct vdso, symbol_versions)}};
    image->version =
        (Elf64_Verdef){VER_DEF_CURRENT, 0, VERSION_INDEX, 1, VERSION_HASH, sizeof(Elf64_Verdef), 0};
    image->version_name.vda_name = 1;
    memcpy(image->names[0] + 1, VERSION_NAME, sizeof VERSION_NAME);
    image->hash.bucket_count = 1;
    image->hash.chain_count = SYMBOLS;
    image->hash.bucket = SYMBOLS - 1;
    export(image, 1, "__vdso_clock_gettime", virtual_clock_gettime);
    export(image, 2, "__vdso_gettimeofday", virtual_gettimeofday);
    export(image, 3, "__vdso_time", virtual_time);
    export(image, 4, "__vdso_getcpu", virtual_getcpu);
    sys(mprotect, image, size, PROT_READ | PROT_EXEC);
    return image;
}
