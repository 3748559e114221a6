namespace Buoy.Balancer.Expressions.Patterns;

/// <summary>
/// Match of whole words between delimiters (manual 7.1.3): <c>dir</c> between slashes and question marks, <c>dom</c>
/// also between dots and colons. Delimiters around the pattern are ignored, those within it must be there.
/// </summary>
internal static class WordMatch
{
    public static bool IsDelimiter(byte b, MatchMethod method) =>
        b is (byte)'/' or (byte)'?' || (method == MatchMethod.Dom && b is (byte)'.' or (byte)':');

    /// <summary>The pattern without the delimiters around it.</summary>
    public static byte[] Strip(byte[] pattern, MatchMethod method)
    {
        int start = 0;
        int end = pattern.Length;
        while (start < end && IsDelimiter(pattern[start], method))
        {
            start++;
        }

        while (end > start && IsDelimiter(pattern[end - 1], method))
        {
            end--;
        }

        return pattern[start..end];
    }

    /// <summary>Whether the word occurs anywhere in the text. An empty word occurs only in an empty text.</summary>
    public static bool Find(ReadOnlySpan<byte> text, ReadOnlySpan<byte> word, MatchMethod method, bool fold)
    {
        if (word.IsEmpty)
        {
            return text.IsEmpty;
        }

        int at = AsciiFold.IndexOf(text, word, fold);
        while (at >= 0)
        {
            int end = at + word.Length;
            if ((at == 0 || IsDelimiter(text[at - 1], method))
                && (end == text.Length || IsDelimiter(text[end], method)))
            {
                return true;
            }

            at = AsciiFold.IndexOf(text, word, fold, at + 1);
        }

        return false;
    }
}
