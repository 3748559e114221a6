using System.Runtime.InteropServices;

namespace Buoy.Linux;

/// <summary>Why PCRE2 refused a pattern: its error number, its message, and the offset in the pattern.</summary>
public readonly record struct Pcre2Error(int Code, string Text, int Offset);

/// <summary>
/// A pattern compiled by the system's PCRE2 (pcre2api(3)), with its JIT where executable memory is allowed. The library
/// is loaded on first use. Its limits count steps and memory, never time. Any thread may match.
/// </summary>
public sealed unsafe partial class Pcre2Pattern
{
    /// <summary>Groups that a match reports, the whole match included.</summary>
    public const int MaxGroups = 20;

    private const string Library = "libpcre2-8.so.0";
    private const uint Caseless = 0x8, NoAutoCapture = 0x2000, JitComplete = 1;
    private const int NoMatch = -1, JitStackLimit = -46;

    private static readonly Lazy<bool> Loaded = new(static () => NativeLibrary.TryLoad(Library, out _));
    private static long _limitsReached;

    [ThreadStatic]
    private static Workspace? _workspace;

    private readonly nint _code;
    private readonly bool _skipsChecks;

    private Pcre2Pattern(nint code, bool skipsChecks)
    {
        _code = code;
        _skipsChecks = skipsChecks;
    }

    // A finalizer frees the code, because the runtime API removes patterns while other threads may still be matching
    // them.
    ~Pcre2Pattern() => pcre2_code_free_8(_code);

    /// <summary>Loads the library. Returns null on success, or else a message that says what to install.</summary>
    public static string? Load()
    {
        if (Loaded.Value)
        {
            return null;
        }

        return $"regular expressions need PCRE2, and {Library} cannot be loaded on this machine. "
            + "Install it: package libpcre2-8-0 (Debian, Ubuntu) or pcre2 (Fedora, RHEL)";
    }

    /// <summary>Matches that PCRE2 gave up at one of its limits, since the process started.</summary>
    public static long LimitsReached => Volatile.Read(ref _limitsReached);

    /// <summary>
    /// Compiles a pattern, or returns null if PCRE2 refuses it. <see cref="Load"/> must have succeeded.
    /// </summary>
    /// <param name="capture">Whether plain parentheses capture.</param>
    public static Pcre2Pattern? Compile(ReadOnlySpan<byte> pattern, bool ignoreCase, bool capture, out Pcre2Error error)
    {
        error = default;
        uint caseOption = ignoreCase ? Caseless : 0;
        uint captureOption = capture ? 0 : NoAutoCapture;
        nint code = pcre2_compile_8(
            [.. pattern, 0], pattern.Length, caseOption | captureOption, out int number, out nint offset, 0);
        if (code != 0)
        {
            // pcre2_jit_match is faster but does not validate the text, which a leading option such as (*UTF) may
            // require.
            return new(code, pcre2_jit_compile_8(code, JitComplete) == 0 && !pattern.StartsWith("(*"u8));
        }

        Span<byte> text = stackalloc byte[256];
        int length = Math.Max(0, pcre2_get_error_message_8(number, text, text.Length));
        error = new(number, System.Text.Encoding.Latin1.GetString(text[..length]), (int)offset);
        return null;
    }

    /// <summary>
    /// Finds the first match at or after <paramref name="start"/>, and returns the start and end of each group, with -1
    /// for an unset one. The span is empty if there is no match, and is valid until this thread's next match.
    /// </summary>
    public ReadOnlySpan<nint> Match(ReadOnlySpan<byte> text, int start)
    {
        const int MatchLimit = -47, DepthLimit = -53, HeapLimit = -63;
        const uint NoJit = 0x2000;
        var work = _workspace ??= new();
        int result;
        fixed (byte* p = text.IsEmpty ? " "u8 : text)
        {
            result = _skipsChecks ? pcre2_jit_match_8(_code, p, text.Length, start, 0, work.Data, work.Context)
                : pcre2_match_8(_code, p, text.Length, start, 0, work.Data, work.Context);
            if (result == JitStackLimit)
            {
                // Retry with the interpreter, which backtracks on the heap. Otherwise a padded request could get past a
                // rule.
                result = pcre2_match_8(_code, p, text.Length, start, NoJit, work.Data, work.Context);
            }
        }

        GC.KeepAlive(this);
        if (result is MatchLimit or DepthLimit or HeapLimit)
        {
            Interlocked.Increment(ref _limitsReached);
        }

        // A result of 0 is a match with more groups than are reported.
        if (result <= NoMatch)
        {
            return default;
        }

        return new(work.Offsets, 2 * (result == 0 ? MaxGroups : result));
    }

    /// <summary>What a thread needs for matching.</summary>
    private sealed class Workspace
    {
        private const int FirstStack = 32 << 10, MaxStack = 4 << 20, HeapKilobytes = 256 << 10;

        public readonly nint Data = pcre2_match_data_create_8(MaxGroups, 0);
        public readonly nint Context = pcre2_match_context_create_8(0);
        public readonly nint* Offsets;
        private readonly nint _stack = pcre2_jit_stack_create_8(FirstStack, MaxStack, 0);

        public Workspace()
        {
            if (Data == 0 || Context == 0)
            {
                throw new InsufficientMemoryException("PCRE2 got no memory");
            }

            Offsets = pcre2_get_ovector_pointer_8(Data);
            pcre2_jit_stack_assign_8(Context, 0, _stack);
            _ = pcre2_set_heap_limit_8(Context, HeapKilobytes);
        }

        ~Workspace()
        {
            pcre2_match_data_free_8(Data);
            pcre2_match_context_free_8(Context);
            pcre2_jit_stack_free_8(_stack);
        }
    }

    [LibraryImport(Library)]
    private static partial nint pcre2_compile_8(
        ReadOnlySpan<byte> pattern, nint length, uint options, out int error, out nint offset, nint context);

    [LibraryImport(Library)]
    private static partial int pcre2_jit_compile_8(nint code, uint options);

    [LibraryImport(Library)]
    private static partial void pcre2_code_free_8(nint code);

    [LibraryImport(Library)]
    private static partial int pcre2_get_error_message_8(int error, Span<byte> text, nint length);

    [LibraryImport(Library)]
    private static partial int pcre2_match_8(
        nint code, byte* text, nint length, nint start, uint options, nint data, nint context);

    [LibraryImport(Library)]
    private static partial int pcre2_jit_match_8(
        nint code, byte* text, nint length, nint start, uint options, nint data, nint context);

    [LibraryImport(Library)]
    private static partial nint pcre2_match_data_create_8(uint pairs, nint context);

    [LibraryImport(Library)]
    private static partial void pcre2_match_data_free_8(nint data);

    [LibraryImport(Library)]
    private static partial nint* pcre2_get_ovector_pointer_8(nint data);

    [LibraryImport(Library)]
    private static partial nint pcre2_match_context_create_8(nint context);

    [LibraryImport(Library)]
    private static partial void pcre2_match_context_free_8(nint context);

    [LibraryImport(Library)]
    private static partial int pcre2_set_heap_limit_8(nint context, uint kilobytes);

    [LibraryImport(Library)]
    private static partial nint pcre2_jit_stack_create_8(nint first, nint largest, nint context);

    [LibraryImport(Library)]
    private static partial void pcre2_jit_stack_assign_8(nint context, nint callback, nint stack);

    [LibraryImport(Library)]
    private static partial void pcre2_jit_stack_free_8(nint stack);
}
