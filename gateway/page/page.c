/*
 * The console at GET /: page.html with page.css and the scripts in it, joined at build time by
 * cmake/page.cmake. It is one document that loads nothing from elsewhere.
 */
#include "gateway/render/render.h"

static const uint8_t page[] = {
#include "gateway_page.inc"
};

struct text page_text(void)
{
    return (struct text){.data = (const char *)page, .size = sizeof page};
}
