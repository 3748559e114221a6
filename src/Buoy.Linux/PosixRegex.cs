using System.Runtime.InteropServices;
using System.Text;

namespace Buoy.Linux;

/// <summary>
/// POSIX extended regular expressions, by the C library's regcomp(3). The process never sets a locale, so a result
/// depends on pattern and text alone.
/// </summary>
public static unsafe partial class PosixRegex
{
    private const int Extended = 1, NoMatch = 1, Groups = 10, MaxCopies = 4000, MaxDepth = 100;

    /// <summary>Space for a regex_t, in 64-bit words. glibc's needs 8.</summary>
    private const int CompiledSize = 32;

    /// <summary>
    /// Returns, for each text, the match and its groups 1 to 9, or null if it does not match. Throws
    /// <see cref="FormatException"/> for a bad pattern.
    /// </summary>
    public static string[]?[] Match(string pattern, IReadOnlyList<string> texts)
    {
        if (IsTooLarge(pattern))
        {
            throw new FormatException($"the pattern '{pattern}' repeats or nests too much");
        }

        long* compiled = stackalloc long[CompiledSize];
        int* offsets = stackalloc int[2 * Groups];
        Check(regcomp(compiled, pattern, Extended), compiled, pattern);
        try
        {
            var matches = new string[]?[texts.Count];
            for (int i = 0; i < matches.Length; i++)
            {
                byte[] text = Encoding.UTF8.GetBytes(texts[i] + '\0');
                int code = regexec(compiled, text, Groups, offsets, 0);
                if (code != NoMatch)
                {
                    Check(code, compiled, pattern);
                    string[] groups = new string[Groups];
                    matches[i] = groups;
                    for (int g = 0; g < Groups; g++)
                    {
                        int start = offsets[2 * g];
                        int end = offsets[(2 * g) + 1];
                        groups[g] = start < 0 || end < start ? "" : Encoding.UTF8.GetString(text, start, end - start);
                    }
                }
            }

            return matches;
        }
        finally
        {
            regfree(compiled);
        }
    }

    /// <summary>Returns why a pattern cannot be used, or null if it can.</summary>
    public static string? Problem(string pattern)
    {
        try
        {
            _ = Match(pattern, []);
            return null;
        }
        catch (FormatException e)
        {
            return e.Message;
        }
    }

    /// <summary>
    /// Estimates whether compiling a pattern would cost too much. regcomp copies what is repeated and recurses into
    /// groups, so nested repeat counts could take all of a daemon's memory.
    /// </summary>
    private static bool IsTooLarge(string pattern)
    {
        Stack<long> outer = [];
        long size = 0, last = 0;
        for (int i = 0; i < pattern.Length; i++)
        {
            long copies = pattern[i] == '+' ? 2 : 1;
            int end = pattern[i] == '{' ? pattern.IndexOf('}', i) : -1;
            if (end > 0)
            {
                copies = pattern[(i + 1)..end].Split(',').Max(static n => ushort.TryParse(n, out ushort c) ? c : 2);
                i = end;
            }
            else if (pattern[i] == '(')
            {
                outer.Push(size);
            }
            else if (pattern[i] == ')' && outer.TryPop(out long before))
            {
                last = ++size - before;
            }
            else if (pattern[i] is not ('+' or '*' or '?'))
            {
                size = size + 1;
                last = 1;
                if (pattern[i] == '\\')
                {
                    i++;
                }
                else if (pattern[i] == '[')
                {
                    i = Math.Max(i, pattern.IndexOf(']', i));
                }
            }

            size = size + (last * Math.Max(0, copies - 1));
            last = last * copies;
            if (size > pattern.Length + MaxCopies || outer.Count > MaxDepth)
            {
                return true;
            }
        }

        return false;
    }

    private static void Check(int code, long* compiled, string pattern)
    {
        if (code != 0)
        {
            const int Room = 128;
            byte* reason = stackalloc byte[Room];
            _ = regerror(code, compiled, reason, Room);
            throw new FormatException($"the pattern is '{pattern}', expected a POSIX extended regular expression: "
                + Marshal.PtrToStringUTF8((nint)reason));
        }
    }

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int regcomp(long* compiled, string pattern, int flags);

    [LibraryImport("libc")]
    private static partial int regexec(long* compiled, ReadOnlySpan<byte> text, nuint groups, int* offsets, int flags);

    [LibraryImport("libc")]
    private static partial nuint regerror(int code, long* compiled, byte* into, nuint room);

    [LibraryImport("libc")]
    private static partial void regfree(long* compiled);
}
