#include "base/system/memory.h"

#include "tests/support/check.h"

#include <stdint.h>

enum { MIB = 1024 * 1024 };

static void a_map_is_aligned_and_zeroed(void **state)
{
    (void)state;
    const size_t sizes[] = {1, 4097, 3 * MIB, 9 * MIB + 1};
    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        uint8_t *memory = memory_map(sizes[i]);
        assert_non_null(memory);
        assert_int_equal((uintptr_t)memory % MEMORY_LINE_BYTES, 0);
        assert_int_equal(memory[0] | memory[sizes[i] / 2] | memory[sizes[i] - 1], 0);
        memory[sizes[i] - 1] = 7;
        memory_prefer_huge(memory, sizes[i]);
        assert_int_equal(memory[sizes[i] - 1], 7);
        memory_unmap(memory, sizes[i]);
    }
}

static void a_map_that_is_too_large_is_refused(void **state)
{
    (void)state;
    assert_null(memory_map(SIZE_MAX / 2));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_map_is_aligned_and_zeroed),
        cmocka_unit_test(a_map_that_is_too_large_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
