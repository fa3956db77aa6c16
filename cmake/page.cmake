# Joins the console into one document, and writes its bytes to generated/gateway_page.inc.
# The scripts are ES modules so that tools can check them. Here they lose their imports and exports
# and share one scope, so a module must follow those that it imports, and names must be unique.
set(page_dir ${CMAKE_SOURCE_DIR}/gateway/page)
set(page_script "")
foreach(name api format legs place dom fit calendar chart feed cluster books actions payments
             refund order journal csv sums accounts search trial finance access volume overview
             main)
    file(READ ${page_dir}/${name}.js module)
    string(APPEND page_script "${module}")
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${page_dir}/${name}.js)
endforeach()
string(REGEX REPLACE "\nimport [^']*'[^']*'" "" page_script "${page_script}")
string(REPLACE "\nexport " "\n" page_script "${page_script}")

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS
             ${page_dir}/page.html ${page_dir}/page.css)
file(READ ${page_dir}/page.html page)
file(READ ${page_dir}/page.css page_style)
string(REPLACE "@page.css@" "${page_style}" page "${page}")
string(REPLACE "@page.js@" "${page_script}" page "${page}")
string(HEX "${page}" page_hex)
string(REGEX REPLACE "([0-9a-f][0-9a-f])" "0x\\1," page_bytes "${page_hex}")
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/generated/gateway_page.inc
     CONTENT "${page_bytes}\n" @ONLY)
