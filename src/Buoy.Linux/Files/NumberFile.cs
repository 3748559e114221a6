using System.Globalization;
using System.Text.RegularExpressions;

namespace Buoy.Linux.Files;

/// <summary>A file that begins with a number, as keepalived's track_file does.</summary>
public static partial class NumberFile
{
    /// <summary>
    /// Returns the number, 0 for a file without one, or null if there is no file. Throws <see cref="IOException"/> or
    /// <see cref="UnauthorizedAccessException"/>.
    /// </summary>
    public static int? Read(string path)
    {
        if (Path.Exists(path) && !FileIdentity.IsRegular(path))
        {
            throw new IOException($"{path} is no regular file");
        }

        try
        {
            string digits = LeadingNumber().Match(InputFile.ReadText(path, maxMebibytes: 1)).Value;
            _ = double.TryParse(digits, CultureInfo.InvariantCulture, out double number);
            return int.CreateSaturating(number);
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
    }

    [GeneratedRegex(@"\A\s*[-+]?[0-9]+")]
    private static partial Regex LeadingNumber();
}
