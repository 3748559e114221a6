namespace Buoy.Balancer.Tests;

/// <summary>
/// The files in and below a directory as rows of a theory, by their paths there without the extension. A file with a
/// line <c># RealTime: REASON</c> is of that tier when Buoy runs it.
/// </summary>
internal sealed class CaseFiles(string directory, string extension, params string[] except)
{
    private readonly string _directory = Path.Combine(SharedData.Repository, directory);

    public IEnumerable<string> Names => Directory.GetFiles(_directory, "*" + extension, SearchOption.AllDirectories)
        .Select(f => Path.GetRelativePath(_directory, f)[..^extension.Length])
        .Where(name => !except.Contains(name.Split('/')[0])).Order(StringComparer.Ordinal);

    /// <summary>All files, each with its tier.</summary>
    public TheoryData<string> Rows => [.. Names.Select(name => IsRealTime(name)
        ? new TheoryDataRow<string>(name).WithTrait(LongAttribute.Trait, "realtime") : new(name))];

    public string this[string name] => Path.Combine(_directory, name + extension);

    public bool IsRealTime(string name) =>
        File.ReadLines(this[name]).Any(line => line.StartsWith("# RealTime: ", StringComparison.Ordinal));

    public IEnumerable<string> InTierOf(string name) => Names.Where(other => IsRealTime(other) == IsRealTime(name));
}
