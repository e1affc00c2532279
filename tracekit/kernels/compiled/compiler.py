"""Everything that needs LLVM: compiling a kernel to an object file, and loading one."""

import ctypes
from functools import cache
from types import FunctionType
from typing import Any

import llvmlite.binding as llvm

from tracekit.kernels.compiled.signatures import Types, checks_indices, result_types
from tracekit.kernels.compiled.symbols import ENTRY, undefined_symbols


def compile_kernel(function: FunctionType, types: Types) -> bytes:
    """An object file for this processor."""
    from tracekit.kernels.compiled.translator import translate
    from tracekit.kernels.compiled.values import INTEGER, POINTER, Array, Scalar

    number = Scalar(INTEGER)
    arguments = tuple(
        Array(array[0], array[2], Scalar(POINTER), (number,) * array[1], (number,) * array[1])
        if array
        else number
        for array in types
    )
    machine = _target()
    header = f'target triple = "{machine.triple}"\ntarget datalayout = "{machine.target_data}"\n'
    body = translate(function, arguments, len(result_types(function)), ENTRY, checks_indices(types))
    module = llvm.parse_assembly(header + body)
    module.verify()
    optimize = _optimize_loops if getattr(function, "is_hot", False) else _optimize
    optimize(module, machine)
    return bytes(machine.emit_object(module))


def _optimize(module: Any, machine: Any) -> None:
    """Runs a few passes, each once.

    Most kernels run no faster with `_optimize_loops`.
    """
    passes = llvm.create_new_module_pass_manager()

    # Move variables into registers.
    passes.add_sroa_pass()
    passes.add_simplify_cfg_pass()

    # Inline what the translator has marked, and pass fewer arguments to the rest.
    passes.add_always_inliner_pass()
    passes.add_global_dead_code_eliminate_pass()
    passes.add_ipsccp_pass()
    passes.add_dead_arg_elimination_pass()

    # Simplify the result, and test a loop's condition at its end.
    passes.add_instruction_combine_pass()
    passes.add_jump_threading_pass()
    passes.add_simplify_cfg_pass()
    passes.add_loop_rotate_pass()
    passes.add_simplify_cfg_pass()

    passes.run(module, llvm.create_pass_builder(machine, llvm.create_pipeline_tuning_options()))


def _optimize_loops(module: Any, machine: Any) -> None:
    """Runs LLVM's own lightest pipeline. Higher settings make the kernels no faster."""
    options = llvm.create_pipeline_tuning_options(speed_level=1)
    options.inlining_threshold = 100
    options.loop_vectorization = True
    options.loop_unrolling = options.loop_interleaving = False
    passes = llvm.create_pass_builder(machine, options)
    passes.getModulePassManager().run(module, passes)


def load(object_file: bytes) -> tuple[int, object]:
    """The address of the kernel, and the object that owns its memory.

    Where LLVM would end the process while it loads the code, this raises an error first.
    """
    for name in ("PyMem_RawCalloc", "PyMem_RawFree"):
        llvm.add_symbol(name, ctypes.cast(getattr(ctypes.pythonapi, name), ctypes.c_void_p).value)
    engine = llvm.create_mcjit_compiler(llvm.parse_assembly(""), _target())
    llvm.check_jit_execution()  # SELinux, for example, may forbid it.
    missing = sorted(
        name for name in undefined_symbols(object_file) if not llvm.address_of_symbol(name)
    )
    if missing:
        raise LookupError(f"this system has no function {', '.join(missing)}")
    engine.add_object_file(llvm.ObjectFileRef.from_data(object_file))
    engine.finalize_object()
    address = engine.get_function_address(ENTRY)
    if not address:
        raise LookupError("the object file contains no kernel")
    return address, engine


def _target() -> Any:
    """LLVM's target machine. Each engine needs its own."""
    llvm.initialize_native_target()
    llvm.initialize_native_asmprinter()
    triple, cpu, features = processor()
    if triple.startswith("x86"):
        reloc = "static"
    elif triple.startswith("powerpc"):
        reloc = "pic"
    else:
        reloc = "default"
    return llvm.Target.from_triple(triple).create_target_machine(
        cpu, features, 2, reloc, "jitdefault", jit=True
    )


@cache
def processor() -> tuple[str, str, str]:
    """LLVM's names for the platform, the processor and its features."""
    try:
        features = llvm.get_host_cpu_features().flatten()
    except RuntimeError:  # LLVM cannot detect them on every system.
        features = ""
    return llvm.get_process_triple(), llvm.get_host_cpu_name(), features
