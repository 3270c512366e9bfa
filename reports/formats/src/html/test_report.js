// Entry point of the page of `locklab test`: one player for each finding.

copies();
tips();
document.querySelectorAll(".timeline").forEach((place, number) => {
  const [, [, story, drawn]] = DATA.runs[number];
  playerIn(place, [{ story: storyOf(story), diagram: diagramOf(drawn) }]);
});
