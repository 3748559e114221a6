namespace Buoy.Linux.Processes;

/// <summary>Words of the command lines that Buoy prints or writes into scripts.</summary>
public static class ShellWord
{
    /// <summary>Quotes text as one word for /bin/sh, unless it has only characters that need no quotes.</summary>
    public static string Quote(string word)
    {
        if (word.Length > 0 && word.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_' or '/'))
        {
            return word;
        }

        return $"'{word.Replace("'", "'\\''", StringComparison.Ordinal)}'";
    }
}
