using System.Text.RegularExpressions;

namespace Buoy.Repository.Tests;

/// <summary>The design pages name only types that exist, so a rename or a deletion must reach them too.</summary>
public sealed partial class DesignNameTests
{
    /// <summary>The pages also name members and namespaces, which look like types. So all identifiers count.</summary>
    private static readonly HashSet<string> Identifiers =
    [
        .. Files(@"^(src|tests)/.*\.cs$").SelectMany(static file => IdentifiersOf(Read(file))),
    ];

    [Fact]
    public void Names_OnTheDesignPages_AreInTheCode()
    {
        string[] pages = [.. Files(@"^(docs/dev/design/.*|ARCHITECTURE|CONTRIBUTING)\.md$")];
        Assert.Contains("docs/dev/design/formats.md", pages);
        string[] missing = [.. pages.SelectMany(static page => Missing(Read(page)).Select(name => $"{page}: {name}"))];
        Assert.True(missing.Length == 0, string.Join('\n', missing));
    }

    [Theory]
    [InlineData("`AtomicFile`, `RepositoryFiles.Below`, `INFINITY`, `Nowhere.cs`", null)]
    [InlineData("`NoSuchType` decides", "NoSuchType")]
    [InlineData("`INoSuchType<T>`", "INoSuchType")]
    [InlineData("`AtomicFile.NoSuchMember()`", "NoSuchMember")]
    public void Missing_OfAText_NamesWhatOnlyAStringOrACommentHas(string text, string? expected) =>
        Assert.Equal(expected is null ? [] : [expected], Missing(text));

    private static IEnumerable<string> Missing(string text) => QuotedName().Matches(text)
        .SelectMany(static m => m.Groups[1].Value.Split('.')).Where(static name => !Identifiers.Contains(name));

    private static IEnumerable<string> IdentifiersOf(string code) =>
        Token().Matches(code).Select(static m => m.Value).Where(static token => char.IsUpper(token[0]));

    private static IEnumerable<string> Files(string pattern) =>
        RepositoryFiles.Below(SharedData.Repository).Where(file => Regex.IsMatch(file, pattern));

    private static string Read(string file) => File.ReadAllText(Path.Combine(SharedData.Repository, file));

    [GeneratedRegex(@"`(I?[A-Z][a-z]\w*(?:\.[A-Z]\w*)*)(?:[<(][^`\n]*)?`")]
    private static partial Regex QuotedName();

    /// <summary>A comment and a string are one token each, so that their words do not count.</summary>
    [GeneratedRegex(@"//.*|""(?:[^""\\\n]|\\.)*""|\b[A-Z]\w*")]
    private static partial Regex Token();
}
