using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Buoy.Repository.Tests;

/// <summary>
/// The rules of style that need only a file's syntax. The analyzers that have them cannot be run without hundreds of
/// others, which took two thirds of the compilation.
/// </summary>
public sealed class SyntaxTests
{
    /// <summary>Its namespace is Buoy, so that its operators come before LINQ's everywhere.</summary>
    private const string InEveryNamespace = "Buoy.LeanLinq/LeanLinq.cs";

    [Fact]
    public void Sources_OfTheProduct_KeepTheRules()
    {
        string src = Path.Combine(SharedData.Repository, "src");
        string[] problems = [.. RepositoryFiles.Below(src).Where(static f => Path.GetExtension(f) == ".cs")
            .Except([InEveryNamespace])
            .SelectMany(f => Problems(f, File.ReadAllText(Path.Combine(src, f))).Select(p => $"src/{f}:{p}"))];
        Assert.True(problems.Length == 0, string.Join('\n', problems));
    }

    [Theory]
    [InlineData("namespace A.B; class C { int D => a ? b : F(c ? d : e); }", null)]
    [InlineData("namespace A.B;\nclass C { int D => a ? b : c ? d : e; }", "2: a ?: inside")]
    [InlineData("namespace A.B;\nclass C { int D => a ? ((c ? d : e)) : b; }", "2: a ?: inside")]
    [InlineData("namespace A; class C;", "1: expected 'namespace A.B;'")]
    [InlineData("namespace A.B { class C; }", "1: expected 'namespace A.B;'")]
    [InlineData("namespace A.B; class C {", "1: CS1513")]
    public void Problems_OfASource_AreFoundAtTheirLine(string source, string? expected)
    {
        string[] found = [.. Problems("A/B/C.cs", source)];
        Assert.Equal(expected is null ? 0 : 1, found.Length);
        Assert.All(found, problem => Assert.StartsWith(expected, problem, StringComparison.Ordinal));
    }

    private static IEnumerable<string> Problems(string file, string source)
    {
        var root = CSharpSyntaxTree.ParseText(source, new CSharpParseOptions(LanguageVersion.Latest)).GetRoot();
        string expected = Path.GetDirectoryName(file)!.Replace('/', '.');

        // What the parser does not understand would escape the rules.
        foreach (var error in root.GetDiagnostics().Where(static d => d.Severity == DiagnosticSeverity.Error))
        {
            yield return $"{LineOf(error.Location)}: {error.Id}";
        }

        foreach (var node in root.DescendantNodes())
        {
            if (node is BaseNamespaceDeclarationSyntax space
                && (space is not FileScopedNamespaceDeclarationSyntax || space.Name.ToString() != expected))
            {
                yield return $"{LineOf(node.GetLocation())}: expected 'namespace {expected};', as its directory is";
            }

            if (node is ConditionalExpressionSyntax && IsInConditional(node))
            {
                yield return $"{LineOf(node.GetLocation())}: a ?: inside another; use early returns or a switch";
            }
        }
    }

    private static bool IsInConditional(SyntaxNode node) =>
        node.Ancestors().First(static a => a is not ParenthesizedExpressionSyntax) is ConditionalExpressionSyntax;

    private static int LineOf(Location location) => location.GetLineSpan().StartLinePosition.Line + 1;
}
