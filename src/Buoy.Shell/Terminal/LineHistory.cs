namespace Buoy.Shell.Terminal;

/// <summary>The lines that were entered, oldest first. They are saved in a file if one is given.</summary>
public sealed class LineHistory
{
    private const int Limit = 1000;

    private readonly List<string> _lines = [];
    private readonly string? _file;

    public LineHistory(string? file = null)
    {
        _file = file;
        try
        {
            if (file is not null && File.Exists(file))
            {
                _lines.AddRange(File.ReadLines(file).TakeLast(Limit));
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // If the file cannot be read, the history starts empty.
        }
    }

    public int Count => _lines.Count;

    /// <summary>Returns the n-th line from the end, where 1 is the last line.</summary>
    public string Back(int n) => _lines[^n];

    /// <summary>Adds a line, unless it is empty, repeats the previous line, or may contain a password.</summary>
    public void Add(string line)
    {
        if (line.Trim().Length == 0 || (_lines.Count > 0 && _lines[^1] == line)
            || line.Contains("passw", StringComparison.OrdinalIgnoreCase))
        {
            return;
        }

        _lines.Add(line);
        if (_file is null)
        {
            return;
        }

        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(_file)!);
            File.WriteAllLines(_file, _lines.TakeLast(Limit));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The line is still kept in memory until the shell exits.
        }
    }

    /// <summary>
    /// Returns the newest line that contains the text, after skipping <paramref name="skip"/> matches. If there is
    /// none, returns null and reduces <paramref name="skip"/> by one.
    /// </summary>
    public string? Find(string text, ref int skip)
    {
        int left = skip;
        for (int i = _lines.Count - 1; i >= 0 && text.Length > 0; i--)
        {
            if (_lines[i].Contains(text, StringComparison.Ordinal) && left-- == 0)
            {
                return _lines[i];
            }
        }

        skip = Math.Max(0, skip - 1);
        return null;
    }
}
