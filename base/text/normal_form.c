/*
 * Unicode Standard Annex 15: every character is taken apart, the marks behind a letter are put into
 * one order, and what has a character of its own is put together again. The tables come from
 * scripts/unicode; Korean syllables follow a rule (The Unicode Standard, 3.12).
 */
#include "base/text/normal_form.h"

#include "base/check.h"
#include "base/text/json_text.h"

#include <string.h>

struct decomposition {
    uint32_t whole, first, second; /* second 0: it stands for one other */
};

struct marks {
    uint32_t first, last;
    uint8_t joining; /* combining class: marks of one class keep their order */
};

#include "base/text/normal_form_table.h"

enum {
    SYLLABLES = 0xAC00,
    LEADS = 0x1100,
    VOWELS = 0x1161,
    TAILS = 0x11A7, /* one before the first: no tail */
    LEADS_COUNT = 19,
    VOWELS_COUNT = 21,
    TAILS_COUNT = 28,
    MARKS_LEAD = 0xCC /* first byte of U+0300: nothing before it joins another character */
};

struct letter {
    uint32_t character;
    uint8_t joining; /* 0: it begins something new */
};

/* Two bytes become three characters at most. */
struct letters {
    uint32_t count;
    struct letter all[2 * NORMAL_FORM_BYTES_MAX];
};

static uint8_t joining_of(uint32_t character)
{
    size_t low = 0;
    size_t high = ARRAY_COUNT(marks);
    while (low < high) {
        const size_t middle = (low + high) / 2;
        if (character > marks[middle].last) {
            low = middle + 1;
        } else if (character < marks[middle].first) {
            high = middle;
        } else {
            return marks[middle].joining;
        }
    }
    return 0;
}

/* What it stands for; false: for itself. */
static bool take_apart(uint32_t character, uint32_t *first, uint32_t *second)
{
    const uint32_t syllable = character - SYLLABLES;
    if (character >= SYLLABLES && syllable < LEADS_COUNT * VOWELS_COUNT * TAILS_COUNT) {
        const uint32_t tail = syllable % TAILS_COUNT;
        const uint32_t open = syllable / TAILS_COUNT;
        *first = tail > 0 ? character - tail : (uint32_t)LEADS + open / VOWELS_COUNT;
        *second = tail > 0 ? TAILS + tail : (uint32_t)VOWELS + open % VOWELS_COUNT;
        return true;
    }
    size_t low = 0;
    size_t high = ARRAY_COUNT(decompositions);
    while (low < high) {
        const size_t middle = (low + high) / 2;
        if (character > decompositions[middle].whole) {
            low = middle + 1;
        } else if (character < decompositions[middle].whole) {
            high = middle;
        } else {
            *first = decompositions[middle].first;
            *second = decompositions[middle].second;
            return true;
        }
    }
    return false;
}

/* The character that two make; 0: none. */
static uint32_t put_together(uint32_t first, uint32_t second)
{
    if (first >= LEADS && first < LEADS + LEADS_COUNT && second >= VOWELS &&
        second < VOWELS + VOWELS_COUNT) {
        return SYLLABLES + ((first - LEADS) * VOWELS_COUNT + (second - VOWELS)) * TAILS_COUNT;
    }
    if (first >= SYLLABLES && first < SYLLABLES + LEADS_COUNT * VOWELS_COUNT * TAILS_COUNT &&
        (first - SYLLABLES) % TAILS_COUNT == 0 && second > TAILS && second < TAILS + TAILS_COUNT) {
        return first + (second - TAILS);
    }
    size_t low = 0;
    size_t high = ARRAY_COUNT(compositions);
    while (low < high) {
        const size_t middle = (low + high) / 2;
        const struct decomposition *pair = &decompositions[compositions[middle]];
        if (first > pair->first || (first == pair->first && second > pair->second)) {
            low = middle + 1;
        } else if (first != pair->first || second != pair->second) {
            high = middle;
        } else {
            return pair->whole;
        }
    }
    return 0;
}

/* A mark goes before those of higher classes that stand behind the same letter. */
static void letter_add(struct letters *letters, uint32_t character)
{
    const struct letter letter = {character, joining_of(character)};
    uint32_t at = letters->count;
    assert(letters->count < ARRAY_COUNT(letters->all));
    while (letter.joining > 0 && at > 0 && letters->all[at - 1].joining > letter.joining) {
        letters->all[at] = letters->all[at - 1];
        at--;
    }
    letters->all[at] = letter;
    letters->count++;
}

static void character_add(struct letters *letters, uint32_t character)
{
    uint32_t behind[8];
    uint32_t count = 0;
    uint32_t first = 0;
    uint32_t second = 0;
    while (take_apart(character, &first, &second)) {
        if (second != 0) {
            assert(count < ARRAY_COUNT(behind));
            behind[count++] = second;
        }
        character = first;
    }
    letter_add(letters, character);
    while (count > 0) {
        letter_add(letters, behind[--count]);
    }
}

/* Each mark joins the letter before it, unless one of its class, or another letter, is between. */
static void letters_join(struct letters *letters)
{
    uint32_t kept = 0;
    uint32_t start = UINT32_MAX; /* of the last letter that is none of marks; none yet */
    for (uint32_t i = 0; i < letters->count; i++) {
        const struct letter letter = letters->all[i];
        const uint8_t before = kept > 0 ? letters->all[kept - 1].joining : 0;
        const bool reaches =
            start != UINT32_MAX && (kept - 1 == start || (before != 0 && before < letter.joining));
        const uint32_t whole =
            reaches ? put_together(letters->all[start].character, letter.character) : 0;
        if (whole != 0) {
            letters->all[start].character = whole;
            continue;
        }
        start = letter.joining == 0 ? kept : start;
        letters->all[kept++] = letter;
    }
    letters->count = kept;
}

size_t normal_form(struct text text, char form[3 * NORMAL_FORM_BYTES_MAX])
{
    assert(text.size <= NORMAL_FORM_BYTES_MAX);
    struct letters letters;
    letters.count = 0;
    size_t size = 0;
    for (size_t at = 0; at < text.size; at += size) {
        character_add(&letters, json_utf8_character(text.data + at, text.data + text.size, &size));
    }
    letters_join(&letters);
    size_t written = 0;
    for (uint32_t i = 0; i < letters.count; i++) {
        char bytes[4];
        const size_t count = json_utf8_put(bytes, letters.all[i].character);
        assert(written + count <= 3 * (size_t)NORMAL_FORM_BYTES_MAX);
        memcpy(form + written, bytes, count);
        written += count;
    }
    return written;
}

struct text normal_form_of(struct text text, char form[3 * NORMAL_FORM_BYTES_MAX])
{
    if (text.size > NORMAL_FORM_BYTES_MAX || !json_utf8_valid(text)) {
        return text;
    }
    return (struct text){form, normal_form(text, form)};
}

bool normal_form_is(struct text text)
{
    size_t at = 0;
    while (at < text.size && (unsigned char)text.data[at] < MARKS_LEAD) {
        at++;
    }
    if (at == text.size) {
        return true;
    }
    char form[3 * NORMAL_FORM_BYTES_MAX];
    return text_equal((struct text){form, normal_form(text, form)}, text);
}
