namespace Buoy.Catalog;

/// <summary>
/// Turns the parameters conffile and extraconf of the balancer's agent into arguments and file names.
/// </summary>
public static class BalancerArguments
{
    /// <summary>
    /// Returns the arguments for extraconf. It is a list of arguments if it begins with a hyphen, and else one more
    /// configuration file.
    /// </summary>
    public static string[] Extra(string? text) => text switch
    {
        null => [],
        ['-', ..] => text.Split(' ', StringSplitOptions.RemoveEmptyEntries),
        _ => ["-f", text],
    };

    /// <summary>The configuration's files and directories, in the order in which they are read.</summary>
    public static List<string> Files(string? conffile, string? extraconf)
    {
        string[] words = Extra(extraconf);
        IEnumerable<string> Values(string option) => words.Skip(1).Where((_, i) => words[i] == option);
        string directory = Values("-C").LastOrDefault("");
        return [.. Values("-f").Prepend(conffile ?? BuiltInAgents.BalancerFile)
            .Select(file => Path.Combine(directory, file))];
    }
}
