using System.Globalization;
using Buoy.Linux.Files;

namespace Buoy.Cluster.Migrations;

/// <summary>
/// Brings the state directory to the current format when the daemon starts. The file <c>format</c> has its number, and
/// a directory without that file has format 0. The number is written after the last step, so each step must do no harm
/// if it runs again.
/// </summary>
/// <param name="warn">Gets the reason if the number cannot be written.</param>
public sealed class StateMigrations(string directory, Action<string> warn)
{
    public const string FileName = "format";

    public const int CurrentFormat = 1;

    /// <summary>Returns why this program cannot open the state directory, or null.</summary>
    public static string? Refusal(string directory)
    {
        string path = Path.Combine(directory, FileName);
        return File.Exists(path) ? Refusal(path, File.ReadAllText(path)) : null;
    }

    /// <summary>The same for the text of a directory's file <see cref="FileName"/>.</summary>
    public static string? Refusal(string path, string text)
    {
        int format = Parse(text);
        if (format <= CurrentFormat)
        {
            return null;
        }

        return $"{path} says that a newer version of Buoy has stored this state, in format {format}. This version "
            + $"reads formats up to {CurrentFormat}. Install the newer version, or restore a backup from before it";
    }

    /// <summary>Runs the steps that are due. Throws <see cref="IOException"/> if the format is too new.</summary>
    /// <param name="formerNames">The other names that a CIB of format 0 may have for this node.</param>
    /// <returns>
    /// The names for <see cref="NodeRenaming"/>, which needs a running cluster. If there are any, the caller calls
    /// <see cref="Complete"/> after that step.
    /// </returns>
    public IReadOnlyList<string> Run(IReadOnlyList<string> formerNames)
    {
        if (Refusal(directory) is { } refusal)
        {
            throw new IOException(refusal);
        }

        string path = Path.Combine(directory, FileName);
        if (File.Exists(path) && Parse(File.ReadAllText(path)) == CurrentFormat)
        {
            return [];
        }

        if (formerNames.Count == 0)
        {
            Complete();
        }

        return formerNames;
    }

    /// <summary>Writes the number. A disk that is full or read-only must not keep the node from serving.</summary>
    public void Complete()
    {
        string path = Path.Combine(directory, FileName);
        try
        {
            Directory.CreateDirectory(directory);
            AtomicFile.Write(path, $"{CurrentFormat}\n");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            warn($"cannot write {path}: {e.Message}");
        }
    }

    /// <summary>A file that a power cut has left empty counts as missing.</summary>
    private static int Parse(string text) => int.TryParse(text, CultureInfo.InvariantCulture, out int n) ? n : 0;
}
