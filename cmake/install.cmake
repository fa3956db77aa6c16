# Installs everything but the programs below CMAKE_INSTALL_PREFIX. `cmake --install` includes this
# script, and scripts/package runs it for the Debian package and the archive. CLIENT is the command
# that runs payledger, or empty in a cross build without an emulator.
get_filename_component(top ${CMAKE_CURRENT_LIST_DIR} DIRECTORY)
set(share ${CMAKE_INSTALL_PREFIX}/share)

function(install_text path text)
    set(file "$ENV{DESTDIR}${share}/${path}")
    file(WRITE "${file}" "${text}")
    file(CHMOD "${file}" PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
    set(CMAKE_INSTALL_MANIFEST_FILES ${CMAKE_INSTALL_MANIFEST_FILES} ${share}/${path} PARENT_SCOPE)
endfunction()

macro(install_output path)
    execute_process(COMMAND ${CLIENT} ${ARGN} OUTPUT_VARIABLE text COMMAND_ERROR_IS_FATAL ANY)
    install_text(${path} "${text}")
endmacro()

macro(install_files directory)
    file(INSTALL ${ARGN} DESTINATION ${share}/${directory} MESSAGE_NEVER
         PATTERN __pycache__ EXCLUDE)
endmacro()

install_files(doc/payledger ${top}/README.md ${top}/CHANGELOG.md ${top}/LICENSE ${top}/docs)
install_files(doc/payledger ${top}/examples USE_SOURCE_PERMISSIONS)
# The manual links to these by their paths in the source tree.
foreach(path cluster.conf monitoring/alerts.yml monitoring/grafana.json sdk/python/README.md
        sdk/typescript/README.md sdk/go/README.md sdk/java/README.md)
    get_filename_component(directory doc/payledger/${path} DIRECTORY)
    install_files(${directory} ${top}/${path})
endforeach()
foreach(script payledger-upgrade payledger-off-site)
    file(INSTALL ${top}/scripts/packaging/${script} DESTINATION ${CMAKE_INSTALL_PREFIX}/bin
         USE_SOURCE_PERMISSIONS MESSAGE_NEVER)
    install_files(man/man8 ${top}/scripts/packaging/${script}.8)
endforeach()
install_files(man/man8 ${top}/scripts/packaging/payledgerd.8)
install_files(payledger ${top}/monitoring/alerts.yml ${top}/scripts/packaging/payledger.service)
install_files(payledger ${top}/monitoring/grafana.json ${top}/scripts/packaging/needrestart.conf)
foreach(unit backup.service backup.timer backup-check.service backup-check.timer
        off-site.service off-site.timer)
    install_files(payledger ${top}/scripts/packaging/payledger-${unit})
endforeach()
# Only the templates, because an operator may have created keys or backups beside them.
file(GLOB manifests ${top}/deploy/kubernetes/*.yaml.in)
install_files(payledger/deploy ${top}/deploy/compose.yaml ${top}/deploy/compose.conf)
install_files(payledger/deploy/kubernetes ${manifests} ${top}/deploy/kubernetes/cluster.yaml
    ${top}/deploy/kubernetes/secret ${top}/deploy/kubernetes/restart USE_SOURCE_PERMISSIONS)
file(READ ${top}/cluster.conf sample)
string(REGEX REPLACE "\"var/node{id}\" *" "\"/var/lib/payledger/node{id}\" " sample "${sample}")
install_text(payledger/cluster.conf "${sample}")
if(CLIENT)
    install_output(man/man1/payledger.1 help --man)
    install_output(bash-completion/completions/payledger completion bash)
    install_output(zsh/site-functions/_payledger completion zsh)
endif()
